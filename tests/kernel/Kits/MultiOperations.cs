using Quorate.Kernel.Wire;

namespace Quorate.Tests.Kits;

/// <summary>Encodes the operations of a multi.</summary>
internal static class MultiOperations
{
    public static (OpCode Op, Action<JuteWriter> Record) Create(string path, string data = "") =>
        (OpCode.Create, w => Create(w, path, data));

    public static (OpCode Op, Action<JuteWriter> Record) Set(string path, string data) => (OpCode.SetData, w => Set(w, path, data));

    public static (OpCode Op, Action<JuteWriter> Record) Delete(string path) => (OpCode.Delete, w => PathInt(w, path, -1));

    public static (OpCode Op, Action<JuteWriter> Record) Check(string path, int version = -1) =>
        (OpCode.Check, w => PathInt(w, path, version));

    /// <summary>
    /// Returns an encoder for a setACL request whose ACL has the given number of digest users plus world:anyone. <paramref name="anyone"/>
    /// holds the permission bits of world:anyone, by default read and admin.
    /// </summary>
    public static Action<JuteWriter> SetAcl(string path, int users, int anyone = 17) => w =>
    {
        RequestFrames.Text(w, path);
        w.Int(users + 1);
        for (var i = 0; i <= users; i++)
        {
            w.Int(i < users ? 31 : anyone);
            RequestFrames.Text(w, i < users ? "digest" : "world");
            RequestFrames.Text(w, i < users ? $"user{i}:x" : "anyone");
        }
        w.Int(-1);
    };

    public static void Write(JuteWriter writer, ReadOnlySpan<(OpCode Op, Action<JuteWriter> Record)> operations)
    {
        foreach (var (op, record) in operations)
        {
            Header(writer, (int)op, done: false);
            record(writer);
        }
        Header(writer, op: -1, done: true);
    }

    private static void Header(JuteWriter writer, int op, bool done)
    {
        writer.Int(op);
        writer.Bool(done);
        writer.Int(-1);
    }

    private static void Create(JuteWriter writer, string path, string data)
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, data);
        RequestFrames.Open(writer);
        writer.Int(0);
    }

    private static void Set(JuteWriter writer, string path, string data)
    {
        RequestFrames.Text(writer, path);
        RequestFrames.Text(writer, data);
        writer.Int(-1);
    }

    private static void PathInt(JuteWriter writer, string path, int value)
    {
        RequestFrames.Text(writer, path);
        writer.Int(value);
    }
}
