namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that deletes znodes, creates them anew and reads them. A new znode takes the slot of an old one in the tree, and has its
/// lengths and version numbers. So only a zxid tells a server that a cached reply is out of date.
/// </summary>
internal sealed class Recycler(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "recycler";

    /// <summary>The shortest data that a server can cache. A list of one of the children has the same length in a reply.</summary>
    private const int DataBytes = 16;

    private static readonly string[] Parents = ["/recycled-a", "/recycled-b"];
    private static readonly string[] Children = ["only-child-a", "only-child-b"];

    protected override void Act()
    {
        Ping(Plan.ThinkTime);
        if (Unanswered > 0)
            return;
        Replace(OneOf(Parents));
        foreach (var parent in Parents)
        {
            SendRequest(new Request.Read(OpCode.GetData, parent));
            SendRequest(new Request.Read(OpCode.GetChildren2, parent));
        }
    }

    private void Replace(string parent)
    {
        foreach (var child in Children)
            SendRequest(new Request.Delete($"{parent}/{child}"));
        SendRequest(new Request.Delete(parent));
        // A multi gives the data and the list the same zxid.
        SendRequest(new Request.Multi([Creation(parent), Creation($"{parent}/{OneOf(Children)}")]));
    }

    private Request.Create Creation(string path) =>
        new(OpCode.Create, path, [.. Enumerable.Repeat((byte)Ports.Random.Below(256), DataBytes)], Acl.Open);

    private string OneOf(string[] names) => names[Ports.Random.Below((ulong)names.Length)];
}
