namespace Quorate.Simulation.Actors;

/// <summary>A task that joins a group, stays for some rounds, and leaves it.</summary>
/// <param name="program">The program.</param>
/// <param name="number">The position of the task in its program.</param>
internal sealed class GroupTask(DotnetProgram program, int number) : DotnetTask(program)
{
    private GroupMembership? _membership;
    private string _data = "";
    private int _memberships;

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (_membership is not { } it)
            return;
        Checkers.Registrations.CheckRegistration(Program.Absolute(it.Path), _data, it.State, session, seen);
        Checkers.Registrations.CheckList(
            Client, ApiPaths.Group, it.Members.Select(static member => (member.Name, Encoding.UTF8.GetString(member.Data))), seen);
    }

    protected override async Task Round()
    {
        if (!IsFinishing && OneIn(6))
            await Close();
        if (_membership is not null)
            return;
        // A restarted program reuses these member names, so the previous process's znode may still exist. Joining replaces that znode if it
        // has the same data, and otherwise waits for it to disappear.
        var name = $"{Client}-{number}-{++_memberships}";
        _data = Any("one", "another");
        var call = NewCall($"join the group as {name}");
        MayOwnEphemeral = true;
        _membership = (await Call(
            call, Patience(), token => Connection.JoinGroupAsync(Local(ApiPaths.Group), name, Encoding.UTF8.GetBytes(_data), token))).Value;
        MayOwnEphemeral = _membership is not null;
        if (_membership is not null)
            Checkers.Registrations.Written(call, PathRules.Child(ApiPaths.Group, name), _data, Program.IsOwn);
    }

    protected override async Task Close()
    {
        if (_membership is not { } membership)
            return;
        _membership = null;
        await Do(NewCall("leave the group"), patience: null, _ => membership.DisposeAsync());
        MayOwnEphemeral = false;
    }
}
