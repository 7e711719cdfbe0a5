namespace Quorate.Kernel.Discovery;

/// <summary>The addresses of the instances in the registry, including those that drain. Several instances may share an address.</summary>
internal sealed class ListedAddresses
{
    private readonly Dictionary<string, string[]> _byInstance = [];
    private readonly Dictionary<string, int> _users = [];

    public bool ContainsAny(string[] addresses)
    {
        foreach (var address in addresses)
            if (_users.ContainsKey(address))
                return true;
        return false;
    }

    public void Set(string instance, string[] addresses)
    {
        Remove(instance);
        _byInstance[instance] = addresses;
        foreach (var address in addresses)
            _users[address] = _users.GetValueOrDefault(address) + 1;
    }

    public void Remove(string instance)
    {
        if (!_byInstance.Remove(instance, out var addresses))
            return;
        foreach (var address in addresses)
            if (--_users[address] == 0)
                _users.Remove(address);
    }
}
