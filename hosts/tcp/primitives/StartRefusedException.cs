namespace Quorate.Hosts.Tcp;

/// <summary>An error at the start that the operator can correct. The message is one line with the problem and what to do.</summary>
public sealed class StartRefusedException : Exception
{
    /// <summary>Creates an exception without a message.</summary>
    public StartRefusedException()
    {
    }

    /// <summary>Creates an exception with a message.</summary>
    public StartRefusedException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception with a message and a cause.</summary>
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
