using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Simulation;

namespace Quorate.Tests.Simulations;

/// <summary>An image of the kernel's state is complete: a server that continues from its image does the same as the original.</summary>
public sealed class StateImageTests
{
    /// <summary>
    /// A storm with elections, snapshots, expired sessions and restarts. Every 397 batches a member continues from its image.
    /// </summary>
    [Fact]
    public void A_server_that_continues_from_its_image_does_what_the_original_does()
    {
        var scenario = Swarm.Expand(12, members: 3);
        var (batches, copies) = (0, 0);
        var copied = new World(scenario)
        {
            Copy = (server, trace) =>
            {
                if (++batches % 397 != 0)
                    return server;
                copies++;
                return Copy(server, trace);
            },
        }.Run();
        Assert.Null(copied.Violation);
        Assert.InRange(copies, 10, 100);
        Assert.Equal(Outcome.Of(scenario).Digest, copied.Digest);
    }

    [Fact]
    public void An_image_is_given_up_at_its_deadline()
    {
        var server = new Server(new(), new(), seed: 1, NullTrace.Instance);
        using var image = new ImageBuffer(1 << 20);
        Assert.Throws<TimeoutException>(() => StateWriter.Write(server, NullTrace.Instance, image, SystemClock.Instant()));
    }

    [Fact]
    public void An_image_can_create_only_types_of_the_state()
    {
        using var image = new ImageBuffer(1000);
        foreach (var number in (ReadOnlySpan<ulong>)[2, 1])
            image.WriteNumber(number);
        image.WriteText($"{typeof(FileInfo).FullName}, System.Private.CoreLib");
        image.Write(new byte[8]);
        var refusal = Assert.Throws<InvalidDataException>(() => Read(image));
        Assert.Contains("has no type System.IO.FileInfo", refusal.Message, StringComparison.Ordinal);
    }

    private static Server Copy(Server server, ITrace trace, int bytes = 1000)
    {
        using var image = new ImageBuffer(bytes);
        StateWriter.Write(server, trace, image, Instant.Never);
        // An image that does not fit tells its size.
        return image.IsComplete ? (Server)Read(image, trace) : Copy(server, trace, (int)image.Length);
    }

    private static object Read(ImageBuffer image, ITrace? trace = null) =>
        StateReader.Read(new(new MemoryStream(image.Written.ToArray())), trace ?? NullTrace.Instance);
}
