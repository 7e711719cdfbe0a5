using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>A row in the web console's list of a znode's children.</summary>
internal readonly record struct ListedChild(byte[] Name, bool IsReadable, int Children, int Bytes)
{
    public static ListedChild Of(Tree tree, int slot, bool isReadable) =>
        new(tree.NameOf(slot).ToArray(), isReadable, tree.ChildCountOf(slot), tree.DataOf(slot, out _).Length);

    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("name", Name);
        json.WriteBoolean("isReadable", IsReadable);
        if (IsReadable)
        {
            json.WriteNumber("children", Children);
            json.WriteNumber("bytes", Bytes);
        }
        json.WriteEndObject();
    }
}
