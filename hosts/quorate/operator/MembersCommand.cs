namespace Quorate.Cli.Operating;

/// <summary>quorate members: lists the members of a cluster, and holds the commands that change them.</summary>
internal static class MembersCommand
{
    public static Command Command() => new(
        "members", "Lists or changes cluster members. Run it on any member's host; reconfigEnabled is not required.")
    {
        List(), MembersAdd.Command(), MembersRemove.Command(), MembersReplace.Command(),
    };

    private static Command List() => OperatorCommand.Create(
        "list", "Lists the members.", [],
        static async (member, _, output, cancel) =>
        {
            var status = await member.Status(cancel);
            if (!output.IsJson)
                Status.PrintMembers(output, status);
            else
                foreach (var listed in status.Members)
                    output.Json(json =>
                    {
                        json.WriteNumber("id", listed.Id);
                        json.WriteString("address", listed.PeerAddress);
                        json.WriteString("clientAddress", ClientAddressOf(listed));
                        json.WriteBoolean("isObserver", listed.IsObserver);
                        json.WriteBoolean("isConnected", listed.IsConnected);
                    });
            return 0;
        });

    /// <summary>Returns the client address in the member's server line, or else the one it reports; empty if neither is known.</summary>
    private static string ClientAddressOf(MemberStatus member) =>
        member.ClientAddress is "" ? Status.AsAddress(member.Host?.Clients ?? member.Host?.SecureClients ?? "") : member.ClientAddress;
}
