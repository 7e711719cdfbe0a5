namespace Quorate.Simulation.Actors;

/// <summary>
/// A task that watches a service's instances with a <see cref="ServiceView"/>, and has the view pick an instance after each change.
/// </summary>
internal sealed class ViewTask(DotnetProgram program) : DotnetTask(program)
{
    private ServiceView? _view;
    // The latest instance list yielded by ReadChangesAsync, or null while the task is not enumerating changes.
    private IReadOnlyList<ServiceInstance>? _yielded;

    public override void CheckIdle()
    {
        if (_yielded is not null)
            Checkers.Events.CheckYielded(Client, "the service view", isLatest: _yielded.SequenceEqual(_view!.Instances));
    }

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (_view is not null)
            Checkers.Registrations.CheckList(
                Client, ApiPaths.Service, _view.Instances.Select(static it => (it.Id, ApiRegistrations.Describe(it))), seen);
    }

    protected override async Task Round()
    {
        if (!IsFinishing && OneIn(8))
            await Close();
        _view ??= (await Call(
            NewCall("discover the service"), Patience(), token => Connection.Registry.DiscoverAsync(ApiPaths.ServiceName, token))).Value;
        if (_view is null)
            return;
        await Do(NewCall("follow the service view"), AWhile(), async token =>
        {
            await foreach (var instances in _view.ReadChangesAsync(token))
            {
                _yielded = instances;
                Checkers.Registrations.Picked(Client, _view.Pick(), _view.Instances);
            }
        });
        _yielded = null;
    }

    protected override async Task Close()
    {
        if (_view is not { } view)
            return;
        _view = null;
        await view.DisposeAsync();
    }
}
