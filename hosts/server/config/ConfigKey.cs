namespace Quorate.Hosts.Embedded;

/// <summary>A configuration key that Quorate supports.</summary>
/// <param name="Name">The key as ZooKeeper spells it, without the prefix zookeeper.</param>
/// <param name="Description">A short description with unit and default.</param>
/// <param name="Apply">Reads a value into the options builder.</param>
internal sealed record ConfigKey(string Name, string Description, Action<ServerOptionsBuilder, ConfigValue> Apply);
