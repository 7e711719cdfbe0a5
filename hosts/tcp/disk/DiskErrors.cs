namespace Quorate.Hosts.Tcp;

/// <summary>Classifies file system exceptions, for example to distinguish a full disk from a failed one.</summary>
internal static class DiskErrors
{
    public const string MakeRoom = "Free some space or inodes on its device.";

    // Values of Exception.HResult, which holds the errno on Unix and an HRESULT on Windows.
    private const int NoSpace = 28;
    private const int QuotaExceededOnLinux = 122;
    private const int QuotaExceededOnMac = 69;
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);
    // If preallocating a new file fails for lack of space, .NET reports this generic IOException HResult instead of an errno.
    private const int NothingToReserve = unchecked((int)0x80131620);
    private const int StaleOnLinux = 116;
    private const int TooManyOpenFilesInAll = 23;
    private const int TooManyOpenFiles = 24;
    private const int WindowsTooManyOpenFiles = unchecked((int)0x80070004);

    /// <summary>
    /// Creates the exception for a path that does not lead to the expected file or directory. It carries the errno ESTALE, because
    /// <c>IsFull</c> treats an IOException without an errno as a full disk.
    /// </summary>
    public static IOException WrongPlace(string message) => new(message, StaleOnLinux);

    /// <summary>
    /// Whether the error is ESTALE, as from <c>WrongPlace</c>: the path does not lead to the expected file, so changing permissions would
    /// not help.
    /// </summary>
    public static bool IsWrongPlace(Exception error) => error.HResult == StaleOnLinux;

    /// <summary>
    /// Whether the exception means that a write ran out of space: the device is full, or the user's quota or the file size limit was
    /// exceeded.
    /// </summary>
    public static bool IsFull(Exception problem) => IsTooLarge(problem) || problem.HResult switch
    {
        WindowsDiskFull or WindowsHandleDiskFull or NothingToReserve => true,
        NoSpace => !OperatingSystem.IsWindows(),
        QuotaExceededOnLinux => OperatingSystem.IsLinux(),
        QuotaExceededOnMac => OperatingSystem.IsMacOS(),
        _ => false,
    };

    /// <summary>
    /// Whether a file operation failed for a reason that leaves other files intact, unlike a device failure: lack of space, missing
    /// permission, or too many open files.
    /// </summary>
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

    /// <summary>
    /// Whether the exception means that a file size limit was exceeded (EFBIG), which .NET reports as an ArgumentOutOfRangeException.
    /// </summary>
    private static bool IsTooLarge(Exception problem) => problem is ArgumentOutOfRangeException;
}
