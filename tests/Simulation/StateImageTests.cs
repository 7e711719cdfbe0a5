using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation;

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

    /// <summary>Also the types that only a rare state has, such as one in the middle of a reconfiguration.</summary>
    [Fact]
    public void Each_type_of_the_state_has_an_image_without_private_fields_of_the_runtime()
    {
        var (seen, unvisited) = (new HashSet<Type>(), new Stack<Type>([typeof(Server)]));
        while (unvisited.TryPop(out var declared))
        {
            var type = Nullable.GetUnderlyingType(declared) ?? declared;
            if (!seen.Add(type))
                continue;
            foreach (var inner in type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments)
                unvisited.Push(inner);
            if (type.IsInterface)
                continue;
            foreach (var (field, _) in StateType.Of(type).Fields)
            {
                Assert.True(field.IsPublic || field.Module.Name.StartsWith("Quorate.", StringComparison.Ordinal), $"{field} of {type}");
                unvisited.Push(field.FieldType);
            }
        }
        Assert.Contains(typeof(Dictionary<SessionId, ulong>), seen);
    }

    [Fact]
    public void Collections_keep_their_items_and_their_capacity()
    {
        var (shared, queue) = (new List<(int, TimeSpan?)>(7) { (1, null), (2, TimeSpan.MaxValue) }, new Queue<string?>(["a", "b", null]));
        queue.Enqueue(queue.Dequeue());
        object[] state =
        [
            shared, queue, new HashSet<UInt128> { UInt128.MaxValue }, new SortedSet<long> { 2, 1 },
            new SortedDictionary<byte, int?> { [2] = null, [1] = 5 }, new Dictionary<ulong, object> { [9] = shared },
        ];
        using var image = new ImageBuffer(10_000);
        StateWriter.Write(state, NullTrace.Instance, image, Instant.Never);
        var copy = (object[])Read(image);
        Assert.Equal(state, copy);
        Assert.Equal(7, ((List<(int, TimeSpan?)>)copy[0]).Capacity);
        Assert.Same(copy[0], ((Dictionary<ulong, object>)copy[5])[9]);
    }

    [Theory]
    [InlineData(typeof(LinkedList<int>))]
    [InlineData(typeof(HashSet<string>))]
    [InlineData(typeof(DateTime))]
    public void Another_type_of_the_runtime_is_refused(Type type) => Assert.Throws<NotSupportedException>(() => StateType.Of(type));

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
