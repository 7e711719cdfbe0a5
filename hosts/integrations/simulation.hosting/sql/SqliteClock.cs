using System.Runtime.InteropServices;

namespace Quorate.Simulation.Sql;

/// <summary>Supplies simulated time to CURRENT_TIMESTAMP and SQLite's date functions.</summary>
/// <remarks>SQLite takes the time from its "virtual file system". This is a copy of the default one, with another clock.</remarks>
internal static unsafe partial class SqliteClock
{
    private const string Library = "e_sqlite3";

    /// <summary>1970-01-01, in milliseconds since the beginning of the Julian period.</summary>
    private const long UnixEpoch = 210_866_760_000_000;

    /// <summary>The name of the SQLite virtual file system (VFS) that a connection string must select to get simulated time.</summary>
    public static string Vfs { get; } = Register("quorate");

    /// <summary>The time of the statements that this thread runs, in milliseconds since 1970.</summary>
    [field: ThreadStatic]
    public static long Now { get; set; }

    private static string Register(string name)
    {
        // This memory is never freed, because SQLite keeps pointers to the VFS structure and its name until the process exits.
        var copy = (FileSystem*)NativeMemory.Alloc((nuint)sizeof(FileSystem));
        *copy = *Find(name: 0);
        copy->Name = Marshal.StringToCoTaskMemUTF8(name);
        copy->CurrentTimeInt64 = &Read;
        return Register(copy, isDefault: 0) == 0 ? name : throw new NotSupportedException("SQLite rejected a virtual file system.");
    }

    [UnmanagedCallersOnly]
    private static int Read(FileSystem* fileSystem, long* now)
    {
        *now = UnixEpoch + Now;
        return 0;
    }

    [LibraryImport(Library, EntryPoint = "sqlite3_vfs_find")]
    private static partial FileSystem* Find(nint name);

    [LibraryImport(Library, EntryPoint = "sqlite3_vfs_register")]
    private static partial int Register(FileSystem* fileSystem, int isDefault);

    /// <summary>Version 3 of the structure sqlite3_vfs, with pointers of 64 bits.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 168)]
    private struct FileSystem
    {
        [FieldOffset(24)]
        public nint Name;

        [FieldOffset(136)]
        public delegate* unmanaged<FileSystem*, long*, int> CurrentTimeInt64;
    }
}
