namespace Quorate.Simulation.Actors;

/// <summary>
/// A lightweight fleet client that behaves like ZooKeeper's Java client as used by Dubbo or Curator. A provider registers an ephemeral
/// znode. A consumer does too, and rereads the provider list after each watch event. A waiter repeatedly acquires a Curator-style lock.
/// </summary>
/// <remarks>
/// The client has either one outstanding request or one watch. On a new connection it repeats the request, or sets the watch again.
/// </remarks>
internal sealed class FleetClient(ClientPlan plan, IActorPorts ports) : JavaClient(plan, ports)
{
    /// <summary>The workload names. Each workload creates its znodes under the plural of its name, such as /providers.</summary>
    public const string Provider = "provider", Consumer = "consumer", Waiter = "waiter";

    private const int SetWatchesXid = -8, Persistent = 0, Ephemeral = 1, EphemeralSequential = 3, SequenceDigits = 10, UrlLength = 200;

    private Request? _outstanding, _watching;
    private Zxid _replied;
    private Instant _releaseAt = Instant.Never;

    /// <summary>The path of the ephemeral znode that the client believes it owns, or null.</summary>
    public string? Znode { get; private set; }

    /// <summary>The zxid at which a consumer last read the list of providers.</summary>
    public Zxid ListedAt { get; private set; }

    /// <summary>Whether the client believes that it holds the lock.</summary>
    public bool Holds => _releaseAt != Instant.Never;

    public string Workload => Plan.Workload;

    /// <summary>The time until the client must next ping or release the lock, whichever comes first.</summary>
    private TimeSpan IdleTime => Instant.Earlier(Now + PingInterval, _releaseAt) - Now;

    private string Home => HomeOf(Workload);

    /// <summary>
    /// The prefix of this client's lock znode. It contains the session id, so the client can find the znode if the create's reply is lost.
    /// </summary>
    private string Prefix => $"_c_{Session}-lock-";

    /// <summary>
    /// The znode name of a provider or consumer. It is padded to a realistic length, because Dubbo uses a whole URL as the name.
    /// </summary>
    /// <remarks>
    /// The name includes the session id. If a restarted process reused the name, a late delete from the old process could remove its znode.
    /// </remarks>
    private string Url => string.Create(CultureInfo.InvariantCulture, $"host-{Plan.Number}:20880?{Session}").PadRight(UrlLength, '&');

    private Request Register => Workload == Waiter ? Create($"{Home}/{Prefix}", EphemeralSequential) : Create($"{Home}/{Url}", Ephemeral);

    private Request List => new Request.Read(OpCode.GetChildren2, Workload == Waiter ? Home : HomeOf(Provider), Workload == Consumer);

    public static bool Runs(ClientPlan plan) => plan.Workload is Provider or Consumer or Waiter;

    /// <summary>Returns the path under which clients of the given workload create their znodes.</summary>
    public static string HomeOf(string workload) => $"/{workload}s";

    protected override void Act()
    {
        if (Now < _releaseAt)
        {
            Ping(IdleTime);
            return;
        }
        _releaseAt = Instant.Never;
        Ask(new Request.Delete(Znode!));
    }

    protected override void Attached(ReadOnlySpan<byte> frame)
    {
        var former = Session;
        base.Attached(frame);
        if (Session != former)
            (Znode, _outstanding, _watching, _releaseAt) = (null, Register, null, Instant.Never);
        else if (_outstanding is Request.Create { Flags: EphemeralSequential })
            _outstanding = List;
        if (!IsUp)
            return;
        if (_watching is not null)
        {
            string[] data = Workload == Waiter ? [_watching.Path] : [], children = Workload == Waiter ? [] : [_watching.Path];
            SendRequest(new Request.SetWatches(OpCode.SetWatches, _replied, data, [], children, [], []), SetWatchesXid);
        }
        Ask(_outstanding);
    }

    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid == Notification.Xid)
        {
            _watching = null;
            Ask(List);
        }
        else if (xid != PingXid)
            _replied = zxid;
        if (xid > 0 && _outstanding is Request.Read { Watch: true })
            // Skip parsing the reply's body: this client does not need it, and the checkers parse and verify it on their own.
            Continue(_outstanding, new(error, zxid));
        else if (xid > 0 && AnswerReader.TryRead(_outstanding!, zxid, error, body, out var answer))
            Continue(_outstanding!, answer);
    }

    private static Request.Create Create(string path, int flags) => new(OpCode.Create, path, [], Acl.Open, flags);

    private void Ask(Request? request)
    {
        _outstanding = request;
        if (request is not null)
            SendRequest(request);
        Sleep(IdleTime);
    }

    private void Continue(Request request, Answer answer)
    {
        switch (request, answer.Error)
        {
            case (Request.Create { Flags: Persistent }, ErrorCode.Ok or ErrorCode.NodeExists):
                Ask(request.Path == Home ? Register : List);
                break;
            // NodeExists counts as success: an earlier create took effect, but its reply was lost.
            case (Request.Create, ErrorCode.Ok or ErrorCode.NodeExists):
                Znode = answer.Error == ErrorCode.Ok ? answer.Path : request.Path;
                Ask(Workload == Provider ? null : List);
                break;
            case (Request.Create, ErrorCode.NoNode):
                Ask(Create(Home, Persistent));
                break;
            case (Request.Delete, ErrorCode.Ok or ErrorCode.NoNode):
                Ask(Register);
                break;
            case (Request.Read, ErrorCode.NoNode):
                Ask(request.Op == OpCode.GetData ? List : Create(request.Path, Persistent));
                break;
            case (Request.Read { Watch: true }, ErrorCode.Ok):
                (_watching, ListedAt, _outstanding) = (request, answer.Zxid, null);
                break;
            case (Request.Read, ErrorCode.Ok):
                Ask(TakePlace(answer.Names!));
                break;
            default:
                Ports.Close();
                Closed();
                break;
        }
    }

    /// <summary>
    /// Finds the client's position in the lock queue. Returns the next request, which either joins the queue or watches the predecessor, or
    /// returns null if the client now holds the lock.
    /// </summary>
    private Request? TakePlace(IReadOnlyList<string> names)
    {
        var prefix = Prefix;
        if (names.FirstOrDefault(name => name.StartsWith(prefix, StringComparison.Ordinal)) is not { } own)
            return Register;
        Znode = $"{Home}/{own}";
        var number = NumberOf(own);
        if (names.Where(name => NumberOf(name) < number).MaxBy(NumberOf) is { } predecessor)
            return new Request.Read(OpCode.GetData, $"{Home}/{predecessor}", Watch: true);
        _releaseAt = Now + Plan.ThinkTime;
        return null;
    }

    /// <summary>Returns the sequence number of a waiter's znode.</summary>
    public static int NumberOf(string name) => int.Parse(name.AsSpan(name.Length - SequenceDigits), CultureInfo.InvariantCulture);
}
