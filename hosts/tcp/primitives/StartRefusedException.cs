namespace Quorate.Hosts.Tcp;

/// <summary>
/// The exception that is thrown when startup fails for a reason that the operator can fix. The one-line message describes the problem and
/// the remedy.
/// </summary>
public sealed class StartRefusedException : Exception
{
    /// <summary>Initializes a new instance of the <see cref="StartRefusedException"/> class.</summary>
    public StartRefusedException()
    {
    }

    /// <summary>Initializes a new instance of the <see cref="StartRefusedException"/> class with the specified message.</summary>
    public StartRefusedException(string message)
        : base(message)
    {
    }

    /// <summary>
    /// Initializes a new instance of the <see cref="StartRefusedException"/> class with the specified message and inner exception.
    /// </summary>
    public StartRefusedException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    /// <summary>The problem without the advice, for a caller that has another remedy. By default it is the whole message.</summary>
    internal string Fact
    {
        get => field ?? Message;
        init;
    }
}
