namespace Quorate.Hosts.Tcp;

/// <summary>The memory that this process may use.</summary>
internal static class ProcessMemory
{
    /// <summary>The bytes of the machine or the container, or <c>DOTNET_GCHeapHardLimit</c>.</summary>
    public static long Available => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
}
