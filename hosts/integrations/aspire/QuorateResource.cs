namespace Aspire.Hosting.ApplicationModel;

/// <summary>A Quorate ensemble in an Aspire application.</summary>
public sealed class QuorateResource : Resource, IResourceWithConnectionString
{
    internal QuorateResource(string name, IReadOnlyList<ExecutableResource> members, ReferenceExpression servers)
        : base(name) => (Members, ConnectionStringExpression) = (members, servers);

    /// <summary>The members, each with the endpoints <c>client</c>, <c>peer</c> and <c>http</c>. Empty when you publish.</summary>
    public IReadOnlyList<ExecutableResource> Members { get; }

    /// <summary>The client addresses of all members: <c>host:port,host:port</c>.</summary>
    public ReferenceExpression ConnectionStringExpression { get; }
}
