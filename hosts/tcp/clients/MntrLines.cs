namespace Quorate.Hosts.Tcp;

/// <summary>
/// The file descriptor metrics for the mntr command. The kernel cannot query the OS, so the host supplies these lines, and the kernel
/// includes them in its response.
/// </summary>
internal static class MntrLines
{
    /// <summary>
    /// The metric lines; empty if the OS does not report the values. Reading this property blocks, so do not use it on a socket I/O thread.
    /// </summary>
    public static string Text => FileDescriptors.InUse is { } used && FileDescriptors.Max is { } max
        ? $"zk_open_file_descriptor_count\t{used}\nzk_max_file_descriptor_count\t{max}\n"
        : "";
}
