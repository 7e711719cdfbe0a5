namespace Quorate.Hosts.Tcp;

/// <summary>Distinguishes a full disk from a failed one.</summary>
internal static class DiskErrors
{
    // On Unix .NET returns the system's error number, on Windows an HRESULT.
    private const int NoSpace = 28;
    private const int QuotaExceededOnLinux = 122;
    private const int QuotaExceededOnMac = 69;
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);
    // If the space for a new file cannot be reserved, .NET returns no error number, only this HResult and a text.
    private const int NothingToReserve = unchecked((int)0x80131620);
    private const int StaleOnLinux = 116;
    private const int TooManyOpenFilesInAll = 23;
    private const int TooManyOpenFiles = 24;
    private const int WindowsTooManyOpenFiles = unchecked((int)0x80070004);

    /// <summary>
    /// Creates the error for a path that leads to the wrong place. Without an errno, it would be mistaken for a full disk.
    /// </summary>
    public static IOException WrongPlace(string message) => new(message, StaleOnLinux);

    /// <summary>Whether a path leads to the wrong place. Other permissions would not help.</summary>
    public static bool IsWrongPlace(Exception error) => error.HResult == StaleOnLinux;

    /// <summary>Whether there was no space: on the device, in the user's quota, or below the limit for the size of a file.</summary>
    public static bool IsFull(Exception problem) => IsTooLarge(problem) || problem.HResult switch
    {
        WindowsDiskFull or WindowsHandleDiskFull or NothingToReserve => true,
        NoSpace => !OperatingSystem.IsWindows(),
        QuotaExceededOnLinux => OperatingSystem.IsLinux(),
        QuotaExceededOnMac => OperatingSystem.IsMacOS(),
        _ => false,
    };

    /// <summary>Whether a change failed for a reason that spares other files: no space, no permission, or too many open files.</summary>
    public static bool AffectsOneFile(Exception problem) =>
        problem is UnauthorizedAccessException || IsFull(problem) || IsOutOfDescriptors(problem);

    /// <summary>Whether a file could not be opened because the process or the system has too many open files.</summary>
    public static bool IsOutOfDescriptors(Exception problem) =>
        problem.HResult is WindowsTooManyOpenFiles
            || (!OperatingSystem.IsWindows() && problem.HResult is TooManyOpenFiles or TooManyOpenFilesInAll);

    /// <summary>Whether an exception is a file error and not a bug of the program.</summary>
    public static bool IsFileError(Exception e) =>
        e is IOException or UnauthorizedAccessException or ObjectDisposedException || IsTooLarge(e);

    /// <summary>Returns the result of a read, or a fallback if its file is missing, forbidden or unreadable.</summary>
    public static T ReadOr<T>(T fallback, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return fallback;
        }
    }

    /// <summary>Returns the text of an error for the log.</summary>
    public static string Describe(Exception problem) =>
        IsTooLarge(problem) ? "The file would exceed the file size limit of the file system or process."
        : IsOutOfDescriptors(problem) ? $"{problem.Message} Raise the limit (ulimit -n, LimitNOFILE)."
        : problem.Message;

    /// <summary>Whether the system refused a file because of its size, which .NET reports as an invalid argument.</summary>
    private static bool IsTooLarge(Exception problem) => problem is ArgumentOutOfRangeException;
}
