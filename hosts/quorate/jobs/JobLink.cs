using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>
/// The message channel between the main quorate process and its guard process. Each message is one line of space-separated words.
/// Background threads do the I/O, so neither process can block the other.
/// </summary>
internal sealed class JobLink : IDisposable
{
    private readonly BlockingCollection<string> _unsent = [];
    private readonly FileStream _socket;

    /// <summary>Takes ownership of the given socket, and starts the reader and writer threads.</summary>
    /// <param name="socket">The socket.</param>
    /// <param name="receive">Called for each message, and finally with an empty one when the other process has exited.</param>
    public JobLink(SafeFileHandle socket, Action<string[]> receive)
    {
        _socket = new(socket, FileAccess.ReadWrite, bufferSize: 0);
        Run(() =>
        {
            using var reader = new StreamReader(_socket, leaveOpen: true);
            // Each message ends with a period. A line without one was truncated when its sender died.
            while (reader.ReadLine() is [.. var line, '.'])
                receive(line.Split(' '));
        }, then: () => receive([]));
        Run(() =>
        {
            foreach (var line in _unsent.GetConsumingEnumerable().TakeWhile(static line => line is not ""))
                _socket.Write(Encoding.ASCII.GetBytes(line));
        });
    }

    /// <summary>The time since boot, which is comparable across processes.</summary>
    public static TimeSpan Now => BootTime.Instance.GetElapsedTime(0);

    /// <summary>
    /// Queues a message without blocking. A <c>TimeSpan</c> is encoded as ticks, and a string array as a single Base64 word.
    /// </summary>
    public void Send(params object[] words) => _unsent.Add(string.Join(' ', words.Select(static word => word switch
    {
        TimeSpan time => $"{time.Ticks}",
        string[] list => Convert.ToBase64String(Encoding.Latin1.GetBytes(string.Join('\0', list))),
        _ => $"{word}",
    })) + ".\n");

    public static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    public static TimeSpan Time(string word) => new(long.Parse(word, CultureInfo.InvariantCulture));

    public static string[] List(string word) => Encoding.Latin1.GetString(Convert.FromBase64String(word)).Split('\0');

    /// <summary>Stops the writer thread and closes the socket. Call this only after the other process has exited.</summary>
    public void Dispose()
    {
        _unsent.Add("");
        _socket.Dispose();
    }

    private static void Run(Action transfer, Action? then = null) => new Thread(() =>
    {
        try
        {
            transfer();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or NotSupportedException)
        {
            // The other process has ended.
        }
        then?.Invoke();
    })
    { IsBackground = true }.Start();
}
