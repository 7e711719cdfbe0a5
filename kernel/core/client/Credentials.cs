namespace Quorate.Kernel.Clients;

/// <summary>
/// The credentials of the client. Authenticated identities belong to a connection, so every new connection sends all credentials again
/// before anything else.
/// </summary>
/// <remarks>
/// A server answers auth packets in order, but not in order with other requests, and all answers have the same xid. So the client counts
/// the answers.
/// </remarks>
internal sealed class Credentials(int max)
{
    private readonly List<Credential> _credentials = [];
    private int _answered;

    private readonly record struct Credential(ulong Ticket, byte[] Record, Instant TimesOutAt, bool IsCompleted);

    public bool IsFull => _credentials.Count >= max;

    public int Count => _credentials.Count;

    public ReadOnlySpan<byte> this[int position] => _credentials[position].Record;

    /// <summary>The earliest timeout of the requests that are not complete yet.</summary>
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

    /// <summary>Removes the credentials of these requests, unless they are complete.</summary>
    public void Withdraw(ReadOnlySpan<ulong> tickets, ClientEffects effects)
    {
        for (var i = Count - 1; i >= 0; i--)
            if (tickets.Contains(_credentials[i].Ticket))
                RemoveUnanswered(i, ErrorCode.ConnectionLoss, effects);
    }

    /// <summary>Starts over for a new connection.</summary>
    public void Restart() => _answered = 0;

    /// <summary>Processes the answer to the next auth packet of this connection.</summary>
    /// <param name="ticket">The request to complete, if it is not complete yet.</param>
    /// <param name="isFirstAnswer">Whether this completes the request: earlier connections had no answer.</param>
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
