namespace Quorate.Hosts.Tcp;

/// <summary>The lines of mntr that only the host knows. The kernel puts them at the end of its answer.</summary>
internal static class MntrLines
{
    /// <summary>The lines; empty if the OS does not report the values. It blocks: keep it off the threads that serve sockets.</summary>
    public static string Text => FileDescriptors.InUse is { } used && FileDescriptors.Max is { } max
        ? $"zk_open_file_descriptor_count\t{used}\nzk_max_file_descriptor_count\t{max}\n"
        : "";
}
