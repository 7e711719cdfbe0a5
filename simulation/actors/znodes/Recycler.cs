namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that deletes, recreates and reads znodes, to test the invalidation of the server's reply cache. A new znode reuses the old
/// one's slot in the tree, with the same lengths and version numbers, so only the zxid shows that a cached reply is stale.
/// </summary>
internal sealed class Recycler(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "recycler";

    /// <summary>
    /// The smallest data size for which a server can cache a reply. Each parent's child list is encoded in the same number of bytes, so the
    /// cache cannot tell data and child list apart by length.
    /// </summary>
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
        // Create parent and child in one multi, so that the parent's data and child list have the same zxid, which the reply cache then
        // cannot use to tell them apart.
        SendRequest(new Request.Multi([Creation(parent), Creation($"{parent}/{OneOf(Children)}")]));
    }

    private Request.Create Creation(string path) =>
        new(OpCode.Create, path, [.. Enumerable.Repeat((byte)Ports.Random.Below(256), DataBytes)], Acl.Open);

    private string OneOf(string[] names) => names[Ports.Random.Below((ulong)names.Length)];
}
