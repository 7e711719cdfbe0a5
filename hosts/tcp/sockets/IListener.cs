namespace Quorate.Hosts.Tcp;

/// <summary>A bound port. Disposing it closes the port; accepted connections stay open.</summary>
internal interface IListener : IDisposable
{
    /// <summary>The endpoint on which the port listens.</summary>
    IPEndPoint Local { get; }

    /// <summary>Accepts connections until the listener is disposed.</summary>
    Task Run();
}
