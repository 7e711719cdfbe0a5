using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Servers;

/// <summary>
/// A test client that records the expected state of its own subtree after each request. No other session writes to that subtree, so the
/// state recovered after a crash must equal the state recorded for the last acknowledged request or for a later one.
/// </summary>
internal sealed class SessionModel
{
    public enum Operation { Create, Ephemeral, Set, Delete, Get, Multi, FailingMulti, Close }

    private readonly List<(string Answer, string State)> _history = [];
    private Dictionary<string, (string Data, int Version, bool Ephemeral)> _nodes = [];
    private bool _closed;
    private int _answered;   // the number of entries in _history that have been answered

    public SessionModel(SoloWorld world, int number)
    {
        Root = $"/s{number}";
        Client = world.Open().Handshake(0, new byte[16], 40_000);
        Client.SendAll();
    }

    public string Root { get; }
    public WorldClient Client { get; private set; }

    /// <summary>Whether the session is open, as far as the client knows.</summary>
    public bool IsUp => Client.Session != 0 && !_closed;

    /// <summary>Sends the given operations together, as if in one TCP segment, and records their expected results.</summary>
    public void Send(params (Operation Deed, int Node, int Value)[] operations)
    {
        if (!IsUp || Client.IsGone)
            return;
        if (_history.Count == 0)
        {
            Client.Create(Root);
            Record($"create {Root}");
        }
        foreach (var (operation, node, value) in operations)
            if (!_closed)
                Send(operation, $"{Root}/n{node}", $"{value}");
        Client.SendAll();
        CheckReplies();
    }

    /// <summary>Compares the received replies with the expected ones, in order.</summary>
    public void CheckReplies()
    {
        foreach (var heard in Client.Take())
        {
            if (heard is "granted")
                continue;
            Assert.True(_answered < _history.Count, $"{Root} heard {heard} unasked");
            Assert.Equal(_history[_answered].Answer, heard);
            _answered++;
        }
    }

    /// <summary>
    /// Asserts that after a restart the subtree equals a recorded state that includes all acknowledged writes. Then resets the model to the
    /// recovered state.
    /// </summary>
    public void CheckState(Machine machine)
    {
        CheckReplies();
        if (Client.Session == 0)
            return;
        var found = StateIn(machine);
        var kept = _history.FindIndex(Math.Max(0, _answered - 1), moment => moment.State == found);
        if (_history.Count == 0 || (_answered == 0 && found == Describe([], closed: false)))
            Assert.Equal(Describe([], closed: false), found);
        else
            Assert.True(kept >= 0, $"{Root} is\n{found}\nafter {_answered} of {_history.Count} answers; expected one of\n" +
                string.Join("\n--\n", _history.Skip(Math.Max(0, _answered - 1)).Select(moment => moment.State)));
        ContinueFrom(machine);
    }

    /// <summary>Resumes the session with a new connection.</summary>
    public void Reattach()
    {
        if (IsUp)
            Client = Client.Reattach();
    }

    /// <summary>Resets the model to the contents of the given state machine, discarding unanswered requests.</summary>
    private void ContinueFrom(Machine machine)
    {
        _closed = machine.Sessions.Find(new(Client.Session)) == Kernel.StateMachine.Sessions.None;
        _nodes = Read(machine);
        _history.Clear();
        _answered = 0;
        if (_nodes.ContainsKey(Root))
        {
            Record("");
            _answered = 1;
        }
    }

    private void Send(Operation operation, string path, string value)
    {
        switch (operation)
        {
            case Operation.Create or Operation.Ephemeral:
                Client.Create(path, value, operation == Operation.Ephemeral ? 1 : 0);
                Record(_nodes.TryAdd(path, (value, 0, operation == Operation.Ephemeral)) ? $"create {path}" : "create NodeExists");
                break;
            case Operation.Set:
                Client.Set(path, value);
                Record(Change(path, value) is { } version ? $"set v{version}" : "set NoNode");
                break;
            case Operation.Delete:
                Client.Delete(path);
                Record(_nodes.Remove(path) ? "delete" : "delete NoNode");
                break;
            case Operation.Get:
                Client.Get(path);
                Record(_nodes.TryGetValue(path, out var node) ? $"get {node.Data}" : "get NoNode");
                break;
            case Operation.Multi or Operation.FailingMulti:
                SendMulti(path, value, fails: operation == Operation.FailingMulti);
                break;
            case Operation.Close:
                Client.CloseSession();
                _closed = true;
                foreach (var gone in _nodes.Where(n => n.Value.Ephemeral).Select(n => n.Key).ToArray())
                    _nodes.Remove(gone);
                Record("close");
                break;
        }
    }

    /// <summary>
    /// Sends a multi that sets the data of the subtree's root, and deletes the given znode if it exists or creates it otherwise.
    /// </summary>
    private void SendMulti(string path, string value, bool fails)
    {
        var exists = _nodes.ContainsKey(path);
        var replace = exists ? MultiOperations.Delete(path) : MultiOperations.Create(path, value);
        Client.Multi(MultiOperations.Set(Root, value), replace, MultiOperations.Check(Root, fails ? 7_777_777 : -1));
        if (!fails)
        {
            Change(Root, value);
            if (!_nodes.Remove(path))
                _nodes[path] = (value, 0, false);
        }
        Record("multi");
    }

    private int? Change(string path, string value)
    {
        if (!_nodes.TryGetValue(path, out var node))
            return null;
        _nodes[path] = node with { Data = value, Version = node.Version + 1 };
        return node.Version + 1;
    }

    private void Record(string answer)
    {
        _nodes.TryAdd(Root, ("", 0, false));
        _history.Add((answer, Describe(_nodes, _closed)));
    }

    private string StateIn(Machine machine) =>
        Describe(Read(machine), machine.Sessions.Find(new(Client.Session)) == Kernel.StateMachine.Sessions.None);

    private Dictionary<string, (string Data, int Version, bool Ephemeral)> Read(Machine machine)
    {
        var tree = machine.Tree;
        var nodes = new Dictionary<string, (string, int, bool)>();
        var root = tree.Find(System.Text.Encoding.UTF8.GetBytes(Root));
        if (root == Tree.None)
            return nodes;
        Add(root);
        for (var child = tree.FirstChild(root); child != Tree.None; child = tree.NextSibling(child))
            Add(child);
        return nodes;

        void Add(int slot)
        {
            var owner = tree.StatOf(slot).EphemeralOwner.Value;
            Assert.True(owner == 0 || owner == Client.Session);
            nodes[System.Text.Encoding.UTF8.GetString(tree.PathOf(slot))] =
                (System.Text.Encoding.UTF8.GetString(tree.DataOf(slot, out _)), tree.VersionOf(slot), owner != 0);
        }
    }

    private static string Describe(Dictionary<string, (string Data, int Version, bool Ephemeral)> nodes, bool closed) =>
        (closed ? "closed " : "open ") + string.Join(' ', nodes.OrderBy(n => n.Key, StringComparer.Ordinal)
            .Select(n => $"{n.Key}={n.Value.Data}@{n.Value.Version}{(n.Value.Ephemeral ? "e" : "")}"));
}
