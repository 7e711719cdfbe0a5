using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A stand-in for the kernel that lets a mailbox process inputs inline, on the sender's thread, and discards them.</summary>
internal sealed class IgnoringConsumer : IInlineConsumer<QueuedInput>
{
    public bool Process(ReadOnlySpan<QueuedInput> items) => true;
}
