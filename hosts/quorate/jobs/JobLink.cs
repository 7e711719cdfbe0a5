using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>The socket between the holder and its guard. A message is a line of words. Neither side ever waits for the other.</summary>
internal sealed class JobLink : IDisposable
{
    private readonly BlockingCollection<string> _unsent = [];
    private readonly FileStream _socket;

    /// <summary>Takes ownership of a socket.</summary>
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

    /// <summary>Sends a message. Times are sent as ticks, and lists of raw strings as one word.</summary>
    public void Send(params object[] words) => _unsent.Add(string.Join(' ', words.Select(static word => word switch
    {
        TimeSpan time => $"{time.Ticks}",
        string[] list => Convert.ToBase64String(Encoding.Latin1.GetBytes(string.Join('\0', list))),
        _ => $"{word}",
    })) + ".\n");

    public static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    public static TimeSpan Time(string word) => new(long.Parse(word, CultureInfo.InvariantCulture));

    public static string[] List(string word) => Encoding.Latin1.GetString(Convert.FromBase64String(word)).Split('\0');

    /// <summary>Closes the socket, after the other process has ended.</summary>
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
