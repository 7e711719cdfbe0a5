using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A kernel thread that allows inline batches, and drops their inputs.</summary>
internal sealed class IgnoringConsumer : IInlineConsumer<QueuedInput>
{
    public bool Process(ReadOnlySpan<QueuedInput> items) => true;
}
