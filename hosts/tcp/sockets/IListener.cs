namespace Quorate.Hosts.Tcp;

/// <summary>A bound port. Disposing it closes the port; accepted connections stay open.</summary>
internal interface IListener : IDisposable
{
    /// <summary>The endpoint on which the port listens.</summary>
    IPEndPoint Local { get; }

    /// <summary>Starts to listen, if the port is only reserved. Call it before <see cref="Run"/>.</summary>
    /// <exception cref="StartRefusedException">Another server has reserved the port too. The listener has been disposed.</exception>
    void Open() { }

    /// <summary>Accepts connections until the listener is disposed.</summary>
    Task Run();
}
