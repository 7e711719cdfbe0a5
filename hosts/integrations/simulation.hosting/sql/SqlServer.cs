namespace Quorate.Simulation.Sql;

/// <summary>
/// The server side of a simulated database. It owns the sessions, queues them for the write lock, and chooses each request's network delay
/// and loss.
/// </summary>
internal sealed class SqlServer(ChaosSqlDatabase database)
{
    /// <summary>
    /// Injected delays are rarer by this factor inside a transaction, because a delayed transaction blocks all other writers.
    /// </summary>
    private const int TransactionFactor = 8;

    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(30);

    /// <summary>
    /// During a storm, one in N statements gets a fault. Each seed picks one N, because some bugs need frequent faults and others need
    /// progress between faults.
    /// </summary>
    private static readonly int[] Odds = [8, 24, 72];

    private readonly int _odds = Odds[new RandomStream(database.Run.Seed, $"odds of {database.Name}").Below(Odds.Length)];
    private readonly Dictionary<string, int> _sent = new(StringComparer.Ordinal);
    private readonly List<SqlSession> _sessions = [], _waiting = [];

    public SqlSession Open(string connectionString)
    {
        _sessions.Add(new(database, connectionString));
        return _sessions[^1];
    }

    /// <summary>Randomly chooses the delays and loss for a machine's next request.</summary>
    /// <param name="sender">The name of the machine.</param>
    /// <param name="mayBeDisturbed">Whether a storm can affect the request.</param>
    /// <param name="holdsLock">Whether other writers may have to wait for the request.</param>
    public Transit DrawTransit(string sender, bool mayBeDisturbed, bool holdsLock)
    {
        var number = _sent[sender] = _sent.GetValueOrDefault(sender) + 1;
        var chance = new RandomStream(database.Run.Seed, $"{sender} to {database.Name}, {number}");
        var usual = new Transit(chance.Exponential(UsualDelay), chance.Exponential(UsualDelay));
        var faults = mayBeDisturbed ? database.Run.StormFaults : Faults.None;
        if (faults == Faults.None || chance.Below(_odds) != 0)
            return usual;
        var delay = chance.Between(TimeSpan.Zero, LongestDelay);
        var mayBeLate = !holdsLock || chance.Below(TransactionFactor) == 0;
        var mayBeLost = faults.HasFlag(Faults.Partitions);
        var transit = chance.Below(8) switch
        {
            0 or 1 or 2 when mayBeLate => usual with { There = delay },
            3 when mayBeLate => usual with { Back = delay },
            // The request arrives late, after its sender has already seen the connection fail.
            4 when mayBeLate && mayBeLost => usual with { There = delay, Loss = Loss.Answer },
            5 when mayBeLost => usual with { Loss = Loss.Request },
            6 when mayBeLost => usual with { Back = usual.There + usual.Back, Loss = Loss.Answer },
            _ => usual,
        };
        if (transit != usual)
            database.Run.CallDisturbed();
        return transit;
    }

    /// <summary>
    /// Runs the requests that have arrived for the given session. Then retries the sessions that are waiting for the write lock, which may
    /// now be free.
    /// </summary>
    public void Serve(SqlSession session)
    {
        if (TryServe(session))
            _waiting.Remove(session);
        else if (!_waiting.Contains(session))
            _waiting.Add(session);
        while (_waiting is [var first, ..] && TryServe(first))
            _waiting.Remove(first);
    }

    public void Stop() => _sessions.ForEach(static session => session.Dispose());

    private bool TryServe(SqlSession session)
    {
        if (!session.TryRunRequests())
            return false;
        if (session.IsFinished && _sessions.Remove(session))
            session.Dispose();
        return true;
    }
}
