namespace Quorate.Hosts.Tcp;

/// <summary>The memory that this process may use.</summary>
internal static class ProcessMemory
{
    /// <summary>The memory limit of the machine or container, or <c>DOTNET_GCHeapHardLimit</c>, in bytes.</summary>
    public static long Available => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
}
