using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A stand-in for the kernel thread that accepts inline batches and discards their inputs.</summary>
internal sealed class IgnoringConsumer : IInlineConsumer<QueuedInput>
{
    public bool Process(ReadOnlySpan<QueuedInput> items) => true;
}
