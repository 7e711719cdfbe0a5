namespace Aspire.Hosting.ApplicationModel;

/// <summary>Represents a Quorate cluster in an Aspire application.</summary>
public sealed class QuorateResource : Resource, IResourceWithConnectionString
{
    internal QuorateResource(string name, IReadOnlyList<ExecutableResource> members, ReferenceExpression servers)
        : base(name) => (Members, ConnectionStringExpression) = (members, servers);

    /// <summary>
    /// Gets the members, each with <c>client</c>, <c>peer</c> and <c>http</c> endpoints. The list is empty in publish mode.
    /// </summary>
    public IReadOnlyList<ExecutableResource> Members { get; }

    /// <summary>Gets the client addresses of all members: <c>host:port,host:port</c>.</summary>
    public ReferenceExpression ConnectionStringExpression { get; }
}
