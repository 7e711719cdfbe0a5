namespace Quorate.Kernel.Clients;

/// <summary>
/// The credentials of the client. Authenticated identities belong to a connection, so every new connection sends all credentials again
/// before anything else.
/// </summary>
/// <remarks>
/// All auth replies have the same xid, and they are ordered only relative to each other, not to other replies. So the client matches them
/// to credentials by counting: the nth auth reply on a connection belongs to the nth credential.
/// </remarks>
internal sealed class Credentials(int max)
{
    private readonly List<Credential> _credentials = [];
    private int _answered;

    private readonly record struct Credential(ulong Ticket, byte[] Record, Instant TimesOutAt, bool IsCompleted);

    public bool IsFull => _credentials.Count >= max;

    public int Count => _credentials.Count;

    public ReadOnlySpan<byte> this[int position] => _credentials[position].Record;

    /// <summary>The earliest instant at which an unanswered auth request times out.</summary>
    public Instant FirstTimeout
    {
        get
        {
            var first = Instant.Never;
            foreach (var credential in _credentials)
                if (!credential.IsCompleted)
                    first = Instant.Earlier(first, credential.TimesOutAt);
            return first;
        }
    }

    public void Add(ulong ticket, ReadOnlySpan<byte> record, Instant timesOutAt) =>
        _credentials.Add(new(ticket, record.ToArray(), timesOutAt, IsCompleted: false));

    /// <summary>Removes the credentials whose requests have timed out, and returns whether there were any.</summary>
    public bool TimeOut(Instant now, ClientEffects effects)
    {
        var before = Count;
        for (var i = Count - 1; i >= 0; i--)
            if (_credentials[i].TimesOutAt <= now)
                RemoveUnanswered(i, ErrorCode.OperationTimeout, effects);
        return Count < before;
    }

    /// <summary>
    /// Fails the given auth requests with ConnectionLoss and removes their credentials. Skips requests that were already answered.
    /// </summary>
    public void Withdraw(ReadOnlySpan<ulong> tickets, ClientEffects effects)
    {
        for (var i = Count - 1; i >= 0; i--)
            if (tickets.Contains(_credentials[i].Ticket))
                RemoveUnanswered(i, ErrorCode.ConnectionLoss, effects);
    }

    /// <summary>Resets the count of auth replies, because a new connection sends all credentials again.</summary>
    public void Restart() => _answered = 0;

    /// <summary>Matches an auth reply to the oldest credential that has not been answered on this connection.</summary>
    /// <param name="ticket">The number of the request that added the credential.</param>
    /// <param name="isFirstAnswer">
    /// True if the credential was not answered on an earlier connection, so its request must be completed now.
    /// </param>
    /// <returns>False if no auth packet was outstanding.</returns>
    public bool TryAnswer(out ulong ticket, out bool isFirstAnswer)
    {
        ticket = 0;
        isFirstAnswer = false;
        if (_answered == _credentials.Count)
            return false;
        var credential = _credentials[_answered];
        ticket = credential.Ticket;
        isFirstAnswer = !credential.IsCompleted;
        _credentials[_answered++] = credential with { IsCompleted = true };
        return true;
    }

    /// <summary>Removes all credentials, and fails those whose request is not complete yet, the oldest first.</summary>
    public void Drop(ErrorCode error, ClientEffects effects)
    {
        foreach (var credential in _credentials)
            if (!credential.IsCompleted)
                effects.Complete(credential.Ticket, OpCode.Auth, RequestOutcome.NotExecuted, error);
        _credentials.Clear();
    }

    /// <summary>
    /// Removes a credential that has no answer yet. Call it only between two connections: during a connection, the answer to the removed
    /// credential would be taken for the answer to the next credential.
    /// </summary>
    private void RemoveUnanswered(int position, ErrorCode error, ClientEffects effects)
    {
        if (_credentials[position].IsCompleted)
            return;
        effects.Complete(_credentials[position].Ticket, OpCode.Auth, RequestOutcome.NotExecuted, error);
        _credentials.RemoveAt(position);
    }
}
