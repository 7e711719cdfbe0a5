namespace Quorate.Simulation.Actors;

/// <summary>A task that registers an instance of a service, changes its address and its status, and sometimes deregisters it.</summary>
/// <remarks>A restarted program reuses the same IDs and initial data, so it collides with the previous process's znodes.</remarks>
/// <param name="program">The program.</param>
/// <param name="number">The position of the task in its program.</param>
internal sealed class RegistrationTask(DotnetProgram program, int number) : DotnetTask(program)
{
    private ServiceRegistration? _registration;
    private int _registrations, _port;

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (_registration is { } it)
            Checkers.Registrations.CheckRegistration(
                Program.Absolute(it.Path), ApiRegistrations.Describe(it.Instance), it.State, session, seen);
    }

    protected override Task Round()
    {
        if (_registration is null)
            return Register();
        return !IsFinishing && OneIn(12) ? Close() : Update(_registration);
    }

    protected override async Task Close()
    {
        if (_registration is not { } registration)
            return;
        _registration = null;
        await Do(NewCall($"deregister {registration.Instance.Id}"), patience: null, _ => registration.DisposeAsync());
        MayOwnEphemeral = false;
    }

    private async Task Register()
    {
        var instance = new ServiceInstance
        {
            Service = ApiPaths.ServiceName,
            Id = $"{Client}-{number}-{++_registrations}",
            Endpoint = NextEndpoint(),
        };
        var call = NewCall($"register {instance.Id}");
        MayOwnEphemeral = true;
        _registration = (await Call(call, Patience(), token => Connection.Registry.RegisterAsync(instance, token))).Value;
        MayOwnEphemeral = _registration is not null;
        if (_registration is not null)
            CheckWritten(call, instance);
    }

    private async Task Update(ServiceRegistration registration)
    {
        var status = Any(ServiceStatus.Ready, ServiceStatus.Ready, ServiceStatus.NotReady, ServiceStatus.Draining);
        var endpoint = OneIn(2) ? NextEndpoint() : registration.Instance.Endpoint;
        var instance = registration.Instance with { Endpoint = endpoint, Status = status };
        var call = NewCall($"update {instance.Id}");
        if (await Do(call, Patience(), token => registration.UpdateAsync(instance, token)) is null)
            CheckWritten(call, instance);
    }

    private Uri NextEndpoint() => new($"http://10.1.{Client}.{number}:{++_port}");

    private void CheckWritten(ApiCall call, ServiceInstance instance) => Checkers.Registrations.Written(
        call, PathRules.Child(ApiPaths.Service, instance.Id), ApiRegistrations.Describe(instance), Program.IsOwn);
}
