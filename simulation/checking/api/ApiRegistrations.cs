namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the .NET client's service registrations, groups and service views. A registration or update may complete only after its data and
/// status are written. Once a client has no requests in flight, its instance and member lists must match the tree, and its latest data must
/// be in a znode of its current session, unless another session owns that path. A service instance must be marked as draining before it
/// deregisters.
/// </summary>
internal sealed class ApiRegistrations(World world) : ApiChecker(world)
{
    /// <summary>Returns an instance's endpoint and status, which are the fields that the test programs change.</summary>
    public static string Describe(ServiceInstance instance) => $"{instance.Endpoint.OriginalString} {instance.Status}";

    /// <summary>
    /// Checks that a completed registration or update wrote the given content to a znode owned by one of the client's sessions.
    /// </summary>
    /// <param name="call">The call.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="content">The description of the instance, or the data of the group member.</param>
    /// <param name="isOwn">Returns whether a session belongs to the program's connection.</param>
    public void Written(ApiCall call, string path, string content, Func<SessionId, bool> isOwn)
    {
        bool IsWritten(Zxid at) => Model.Find(path, at) is { } znode && isOwn(znode.Owner) && ContentOf(path, znode) == content;
        if (FirstState(call.Seen, IsWritten) is null)
            Report($"{call} completed, but {path} has not had '{content}' in a session of that client since zxid {call.Seen}.");
    }

    /// <summary>Checks a registration with no requests in flight against the tree at its session's last seen zxid.</summary>
    public void CheckRegistration(string path, string content, RegistrationState state, SessionId session, Zxid seen)
    {
        var znode = Model.Find(path, seen);
        var truth = znode?.Owner == session ? RegistrationState.Registered : RegistrationState.Blocked;
        if (znode is null)
            Report($"The registration {path} is {state} and does nothing, but its znode does not exist at zxid {seen}.");
        else if (state != truth)
            Report($"The registration {path} of session {session} is {state}, but session {znode.Owner} has its znode at zxid {seen}.");
        else if (state == RegistrationState.Registered && ContentOf(path, znode) != content)
            Report($"The registration {path} does nothing, but has '{ContentOf(path, znode)}' instead of '{content}' at zxid {seen}.");
    }

    /// <summary>
    /// Checks that the service instances or group members that the client lists match the tree. The session must have no requests in
    /// flight.
    /// </summary>
    /// <param name="client">The number of the client.</param>
    /// <param name="parent">The znode of the service or group.</param>
    /// <param name="listed">The names and contents that the program is shown, ordered by name.</param>
    /// <param name="seen">The newest zxid in a reply to the session.</param>
    public void CheckList(int client, string parent, IEnumerable<(string Name, string Content)> listed, Zxid seen)
    {
        var expected = ChildrenOf(parent, seen).Where(static child => !IsDraining(child.Path, child.Znode))
            .Select(static child => (PathRules.Name(child.Path), ContentOf(child.Path, child.Znode)));
        if (!listed.SequenceEqual(expected))
            Report($"Client {client} lists [{string.Join(", ", listed)}] for {parent}, and does nothing. "
                + $"At zxid {seen}, the tree has [{string.Join(", ", expected)}].");
    }

    /// <summary>Checks that a service view picked a ready instance, or any listed instance if none is ready.</summary>
    public void Picked(int client, ServiceInstance? picked, IReadOnlyList<ServiceInstance> listed)
    {
        var ready = listed.Where(static instance => instance.Status == ServiceStatus.Ready).ToList();
        var usable = ready.Count > 0 ? ready : listed;
        if (picked is null ? usable.Count > 0 : !usable.Contains(picked))
            Report($"Client {client} picked {picked?.ToString() ?? "nothing"} from [{string.Join(", ", listed.Select(Describe))}].");
    }

    internal override void EntryCommitted(CommittedEntry entry)
    {
        // A plain delete is a deregistration, because programs evict other clients' znodes only with a multi.
        if (entry.Request is not Request.Delete { Path: var path } || !IsInstance(path) || !HasChangedTree(entry))
            return;
        if (!IsDraining(path, Model.Find(path, Before(entry))!))
            Report($"{entry} has deregistered an instance that was not draining.");
    }

    private static bool IsInstance(string path) => PathRules.Parent(path) == ApiPaths.Service;

    private static bool IsDraining(string path, Znode znode) =>
        IsInstance(path) && StatusOf(JsonElement.Parse(znode.Data)) == ServiceStatus.Draining;

    private static string ContentOf(string path, Znode znode)
    {
        if (!IsInstance(path))
            return Text(znode.Data);
        var document = JsonElement.Parse(znode.Data);
        return $"{document.GetProperty("endpoint").GetString()} {StatusOf(document)}";
    }

    private static ServiceStatus StatusOf(JsonElement document) => document.TryGetProperty("status", out var status)
        ? Enum.Parse<ServiceStatus>(status.GetString()!, ignoreCase: true)
        : ServiceStatus.Ready;
}
