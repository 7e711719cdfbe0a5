using Quorate.Kernel;
using Quorate.Simulation.Actors;
using Quorate.Simulation.Histories;

namespace Quorate.Tests.Simulation;

/// <summary>A recipe that sees other sequence numbers than the service assigns, and the translation of its requests.</summary>
public class SequenceOffsetTests
{
    private static readonly SequenceOffset Shifted = new(int.MaxValue - 1);

    [Theory]
    [InlineData("/q/_c_0-lock-2147483646", "/q/_c_0-lock-0000000000")]
    [InlineData("/q/_c_0-lock--2147483648", "/q/_c_0-lock-0000000002")]
    [InlineData("/q/_c_0-lock-", "/q/_c_0-lock-")]
    public void A_path_is_sent_with_the_sequence_number_of_the_service(string seen, string given) =>
        Assert.Equal(given, Shifted.ToService(seen));

    [Fact]
    public void In_a_transaction_the_path_of_the_guard_has_the_sequence_number()
    {
        var record = Record(new Request.Check("/q/_c_0-lock-2147483647", -1), new Request.SetData("/q-done", [1], -1));
        Assert.Equal(Record(new Request.Check("/q/_c_0-lock-0000000001", -1), new Request.SetData("/q-done", [1], -1)),
            Shifted.ToService(OpCode.Multi, record));
        Assert.Same(record, new SequenceOffset(0).ToService(OpCode.Multi, record));
    }

    private static byte[] Record(params Request[] parts)
    {
        var arena = new Arena();
        RequestWriter.Write(new(arena), new Request.Multi(parts));
        return arena.Written.ToArray();
    }
}
