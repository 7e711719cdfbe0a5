using System.Globalization;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Simulation.Costs;

/// <summary>
/// Runs one cost case on a real server: builds the state, sends the request, and compares the work that it causes with its budget
/// (kernel/docs/design/limits.md#work).
/// </summary>
internal sealed class CostTrial
{
    /// <summary>The work budget per byte of a request's size.</summary>
    private const int TouchesEach = 32;

    private const int Item = WorkMeter.ItemBytes;

    /// <summary>The fixed overhead charged to every request, for connection, log and session handling.</summary>
    private const int RequestBytes = 4 * Item;

    /// <summary>Upper bounds of the encoded size of the identities and the ACL entries that a trial uses.</summary>
    private const int IdentityBytes = 50, AclEntryBytes = 40;

    private const string Address = "10.0.0.1", Quota = "/zookeeper/quota";

    private readonly CostCase _case;
    private readonly CostServer _server;
    private readonly ulong _client;
    private readonly string[] _levels;
    private readonly long _paidForLeaves, _paidForWatches;

    /// <summary>Builds the state of a case.</summary>
    public CostTrial(CostCase @case)
    {
        _case = @case;
        var limits = new Limits();
        var listBytes = limits.MultiReadBytes >> @case[Dimension.ListLimitShift];
        _server = new(limits with { ListBytes = listBytes, MultiReadBytes = listBytes });
        _client = _server.Connect(Bytes(Address));
        Authenticate(_client, "u", @case[Dimension.Identities]);
        _levels = new string[@case[Dimension.Depth]];
        for (var level = 0; level < _levels.Length; level++)
            Create(_levels[level] = level == 0 ? "/" + new string('t', @case[Dimension.TopNameBytes]) : _levels[level - 1] + "/l", []);
        CreateQuotas();
        _paidForLeaves = WorkOf(CreateLeaves);
        _paidForWatches = WorkOf(SetWatches);
    }

    private int Operations => _case.Request is CostRequest.GetData or CostRequest.GetChildren or CostRequest.SetWatches || IsMultiWrite
        ? _case[Dimension.OperationCount] : 1;

    private bool IsMultiWrite => _case.Request
        is CostRequest.SetData or CostRequest.Check or CostRequest.Delete or CostRequest.CreateAndDelete or CostRequest.SetQuota;

    /// <summary>
    /// Sends the request twice, and returns the cost that uses the larger share of its budget. Only the first budget includes credit for
    /// the work of creating the watches and ephemerals, so a cost that can be repeated cannot hide behind that credit.
    /// </summary>
    public Cost Measure()
    {
        var first = Measure(paid: (_case.Request == CostRequest.CloseSession ? _paidForLeaves : 0) + _paidForWatches);
        var second = Measure(paid: 0);
        return second.ShareOfBudget > first.ShareOfBudget ? second : first;
    }

    private Cost Measure(long paid)
    {
        var (traffic, frames) = (_server.Traffic, _server.Server.FramesSent);
        var work = WorkOf(Request);
        (traffic, frames) = (_server.Traffic - traffic, _server.Server.FramesSent - frames);
        var size = RequestBytes + traffic + Item * (frames + Levels(Operations)) + IdentitiesOf(Dimension.Identities) + Expansion();
        return new(_case, work, TouchesEach * size + 2 * paid + ForAcls() + ForWatches() + ForEphemerals(), traffic);
    }

    /// <summary>Returns the total number of path segments in the operations. Each counts as one work item.</summary>
    private long Levels(int operations) => operations * (_case.Request == CostRequest.CreateAndDelete ? 2 : 1) * (_levels.Length + 1L);

    private long IdentitiesOf(Dimension dimension) => (_case[dimension] + 1) * IdentityBytes;

    /// <summary>Returns the bytes added when the request's "auth" ACL entries are expanded into the client's identities.</summary>
    private long Expansion() => _case.Request is CostRequest.CreateAndDelete or CostRequest.SetAcl
        ? Math.Min(Operations * IdentitiesOf(Dimension.Identities) * _case[Dimension.AuthEntries], Machine.ExpansionBytesMax) : 0;

    /// <summary>Returns the extra work budget for ACL checks: each distinct ACL that the request touches may be read once.</summary>
    private long ForAcls() => (_case[Dimension.DistinctAcls] == 1 ? Math.Min(Operations, _case[Dimension.Leaves]) : 1) * AclBytes();

    private long AclBytes() => (_case[Dimension.AclEntries] + 2L) * (AclEntryBytes + Item) * 2;

    /// <summary>
    /// Returns the extra work budget for persistent watches. Each watch may be matched against each change, and the watching client checked
    /// against the znode's ACL.
    /// </summary>
    private long ForWatches()
    {
        if (_case.Request < CostRequest.SetData || _case[Dimension.WatchKind] == 2)
            return 0;
        var changes = _case.Request == CostRequest.CloseSession ? _case[Dimension.Leaves] : 2 * Operations;
        var decision = 4 * IdentitiesOf(Dimension.WatcherIdentities) + AclBytes() + Expansion() / Operations * 4;
        var watcher = _case[Dimension.WatchedLevels] * (Item + _case.PathBytes) + 2 * decision;
        return Math.Min(changes * watcher * _case[Dimension.Watchers], WatchTrigger.WorkMax + _paidForWatches);
    }

    /// <summary>Returns the extra work budget for getEphemerals, which may scan every ephemeral of its session.</summary>
    private long ForEphemerals() => _case.Request == CostRequest.GetEphemerals
        ? _case[Dimension.Ephemeral] * _case[Dimension.Leaves] * (2 * Item + _case.PathBytes) : 0;

    private long WorkOf(Action requests)
    {
        var before = _server.Server.Work;
        requests();
        return _server.Server.Work - before;
    }

    private void Request()
    {
        switch (_case.Request)
        {
            case CostRequest.GetData or CostRequest.GetChildren when Operations > 1:
                _server.Request(_client, OpCode.MultiRead, WriteMulti);
                break;
            case CostRequest.SetWatches:
                _server.Request(_client, OpCode.SetWatches, WriteSetWatches);
                break;
            case CostRequest.Auth:
                Authenticate(_client, "v", 1);
                break;
            case var _ when IsMultiWrite && (Operations > 1 || _case[Dimension.Fails] == 1 || _case.Request == CostRequest.CreateAndDelete):
                _server.Request(_client, OpCode.Multi, WriteMulti);
                break;
            default:
                _server.Request(_client, Op, writer => WriteOperation(writer, 0));
                break;
        }
    }

    private OpCode Op => _case.Request switch
    {
        CostRequest.CreateAndDelete => OpCode.Create,
        CostRequest.SetQuota => OpCode.SetData,
        _ => Enum.Parse<OpCode>(_case.Request.ToString()),
    };

    private void WriteMulti(JuteWriter writer)
    {
        var op = Op;
        for (var i = 0; i < Operations; i++)
        {
            MultiHeader.Write(writer, op, ErrorCode.Ok);
            WriteOperation(writer, i);
            if (op == OpCode.Create)
                WriteVersioned(writer, OpCode.Delete, Target(i) + "+");
        }
        if (IsMultiWrite && _case[Dimension.Fails] == 1)
            WriteVersioned(writer, OpCode.Check, "/missing");
        MultiHeader.WriteEnd(writer);
    }

    private void WriteOperation(JuteWriter writer, int number)
    {
        if (_case.Request == CostRequest.CloseSession)
            return;
        writer.Buffer(Bytes(_case.Request switch
        {
            CostRequest.CreateAndDelete => Target(number) + "+",
            CostRequest.SetQuota => Quota + _levels[^(1 + number / 2 % _levels.Length)] + QuotaZnode(number % 2),
            _ => Target(number),
        }));
        switch (_case.Request)
        {
            case CostRequest.GetData or CostRequest.GetChildren or CostRequest.Exists:
                writer.Bool(true);
                break;
            case CostRequest.SetData or CostRequest.SetQuota:
                writer.Buffer(new byte[number % 2]);
                writer.Int(-1);
                break;
            case CostRequest.SetAcl:
                WriteAuthAcl(writer);
                writer.Int(-1);
                break;
            case CostRequest.CreateAndDelete:
                writer.Buffer([]);
                WriteAuthAcl(writer);
                writer.Int(0);
                break;
            case CostRequest.Check or CostRequest.Delete:
                writer.Int(-1);
                break;
        }
    }

    private static void WriteVersioned(JuteWriter writer, OpCode op, string path)
    {
        MultiHeader.Write(writer, op, ErrorCode.Ok);
        writer.Buffer(Bytes(path));
        writer.Int(-1);
    }

    private void WriteSetWatches(JuteWriter writer)
    {
        writer.Long(_case[Dimension.Fails] == 1 ? 0 : long.MaxValue);
        writer.Int(Operations);
        for (var i = 0; i < Operations; i++)
            writer.Buffer(Bytes(Target(i)));
        writer.Int(0);
        writer.Int(0);
    }

    private void WriteAuthAcl(JuteWriter writer)
    {
        if (_case[Dimension.AuthEntries] == 0)
        {
            writer.Raw(AclList.Open);
            return;
        }
        writer.Int(_case[Dimension.AuthEntries]);
        for (var i = 0; i < _case[Dimension.AuthEntries]; i++)
            // Undefined permission bits make the entries distinct, so that the server cannot deduplicate them.
            WriteEntry(writer, Permissions.All | (Permissions)(i << 5), "auth", "");
    }

    private string Target(int operation) => _case[Dimension.Target] switch
    {
        0 => Leaf(0),
        1 => Leaf(operation % _case[Dimension.Leaves]),
        2 => _levels[^1],
        _ => Leaf(-1),
    };

    private string Leaf(int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{_levels[^1]}/{new string('n', _case[Dimension.LeafNameBytes])}{number:x}");

    private static string QuotaZnode(int number) => number == 0 ? "/zookeeper_limits" : "/zookeeper_stats";

    private void CreateQuotas()
    {
        var text = Bytes("countHardLimit=1000000" + new string(',', _case[Dimension.QuotaTextBytes]));
        for (var level = 0; level < _levels.Length && _case[Dimension.Quotas] > 0; level++)
        {
            Create(Quota + _levels[level], []);
            if (level < _levels.Length - _case[Dimension.Quotas])
                continue;
            Create(Quota + _levels[level] + QuotaZnode(0), text);
            Create(Quota + _levels[level] + QuotaZnode(1), []);
        }
    }

    private void CreateLeaves()
    {
        var data = new byte[_case[Dimension.DataBytes]];
        for (var leaf = 0; leaf < _case[Dimension.Leaves]; leaf++)
            Create(Leaf(leaf), data, writer => WriteLeafAcl(writer, leaf * _case[Dimension.DistinctAcls]), _case[Dimension.Ephemeral]);
    }

    private void WriteLeafAcl(JuteWriter writer, int variant)
    {
        var isPrivate = _case[Dimension.Private] == 1;
        writer.Int(_case[Dimension.AclEntries] + 1);
        WriteEntry(writer, Permissions.All | (Permissions)(variant << 5), isPrivate ? "ip" : "world", isPrivate ? Address : "anyone");
        var isIp = _case[Dimension.IpEntries] == 1;
        for (var i = 0; i < _case[Dimension.AclEntries]; i++)
            WriteEntry(writer, Permissions.Read, isIp ? "ip" : "digest", isIp ? $"1.1.{i >> 8}.{i & 255}" : $"{i}:x");
    }

    private void SetWatches()
    {
        for (var number = 0; number < _case[Dimension.Watchers]; number++)
        {
            var watcher = _server.Connect(Bytes($"10.1.{number >> 8}.{number & 255}"));
            Authenticate(watcher, "w", _case[Dimension.WatcherIdentities]);
            for (var up = 0; up < Math.Min(_case[Dimension.WatchedLevels], _levels.Length + 1); up++)
                Watch(watcher, up == 0 ? Leaf(0) : _levels[^up], _case[Dimension.WatchKind]);
        }
    }

    private void Watch(ulong watcher, string path, int kind) =>
        _server.Request(watcher, kind == 2 ? OpCode.Exists : OpCode.AddWatch, writer =>
        {
            writer.Buffer(Bytes(path));
            if (kind == 2)
                writer.Bool(true);
            else
                writer.Int(kind);
        });

    private void Create(string path, byte[] data, Action<JuteWriter>? acl = null, int flags = 0) =>
        _server.Request(_client, OpCode.Create, writer =>
        {
            writer.Buffer(Bytes(path));
            writer.Buffer(data);
            (acl ?? (static open => open.Raw(AclList.Open)))(writer);
            writer.Int(flags);
        });

    private void Authenticate(ulong connection, string user, int identities)
    {
        for (var i = 0; i < identities; i++)
            _server.Request(connection, OpCode.Auth, writer =>
            {
                writer.Int(0);
                writer.Buffer(Schemes.Digest);
                writer.Buffer(Bytes($"{user}{i}:x"));
            });
    }

    private static void WriteEntry(JuteWriter writer, Permissions permissions, string scheme, string id) =>
        new AclEntry { Permissions = permissions, Scheme = Bytes(scheme), Id = Bytes(id), HasNull = false }.Write(writer);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
