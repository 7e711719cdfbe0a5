namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that repeatedly fills its own parent znode with children and deletes seven eighths of them. It retries each request until it
/// gets a reply, so that the tree reaches the intended size despite faults. Even-numbered clients create ephemeral znodes.
/// </summary>
internal sealed class Filler(ClientPlan plan, IActorPorts ports, WorkloadProgress progress, int frameBytes) : ProtocolClient(plan, ports)
{
    public const string Name = "filler";

    private const int PipelineMax = 4, ReadEvery = 4, KeepEvery = 8;

    /// <summary>
    /// <c>WritesPerFill</c> is roughly how many requests it should take to create all znodes; writes are batched into multis to achieve
    /// that. <c>OperationBytes</c> is the estimated size of one operation in a multi, excluding its data.
    /// </summary>
    private const int WritesPerFill = 200, OperationBytes = 64;

    private readonly string _directory = $"/data-{plan.Number}";
    private readonly int _batchSize = BatchSizeOf(plan, frameBytes);

    private int Batches => Plan.NameCount / _batchSize;

    /// <summary>Returns how many requests one cycle takes: creating all of the client's znodes, and then deleting most of them.</summary>
    public static int RequestsPerCycle(ClientPlan plan, int frameBytes) =>
        2 + 2 * (plan.NameCount / BatchSizeOf(plan, frameBytes)) * ReadEvery / (ReadEvery - 1);

    protected override void Act()
    {
        var step = progress.Step + Unanswered;
        if (Unanswered == PipelineMax || step >= Plan.Operations)
        {
            Ping(Timeout / 3);
            return;
        }
        SendRequest(RequestAt(step));
        Think();
    }

    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid == PingXid)
            return;
        progress.Step++;
        if (Unanswered == PipelineMax - 1)
            Think();
    }

    private static int BatchSizeOf(ClientPlan plan, int frameBytes) =>
        Math.Max(1, Math.Min(plan.NameCount / WritesPerFill, frameBytes / 2 / (plan.WriteBytes + OperationBytes)));

    private void Think() => Sleep(Ports.Random.Between(TimeSpan.Zero, 2 * Plan.ThinkTime));

    private Request RequestAt(int step)
    {
        if (step == 0)
            return new Request.Create(OpCode.Create, _directory, null, Acl.Open);
        if (step % ReadEvery == 0)
            return new Request.Read(OpCode.GetData, PathOf((int)Ports.Random.Below((ulong)Plan.NameCount)));
        var (pass, batch) = Math.DivRem(step - 1 - step / ReadEvery, Batches);
        Request[] writes = [.. Enumerable.Range(batch * _batchSize, _batchSize).Select(znode => WriteOf(znode, pass, batch))];
        return writes is [var single] ? single : new Request.Multi(writes);
    }

    private Request WriteOf(int znode, int pass, int batch)
    {
        if (pass > 0 && batch % KeepEvery == 0)
            return new Request.SetData(PathOf(znode), RandomData((int)Ports.Random.Below((ulong)Plan.WriteBytes + 1)));
        if (pass % 2 == 1)
            return new Request.Delete(PathOf(znode));
        var kind = Plan.Number % 2 == 0 ? ZnodeKind.Ephemeral : ZnodeKind.Persistent;
        return new Request.Create(OpCode.Create, PathOf(znode), RandomData(Plan.WriteBytes), Acl.Open, (int)kind);
    }

    private string PathOf(int znode) => $"{_directory}/{znode}";

    private byte[] RandomData(int length)
    {
        var data = new byte[length];
        Ports.Random.Fill(data);
        return data;
    }
}
