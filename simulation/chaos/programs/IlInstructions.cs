namespace Quorate.Simulation.Programs;

/// <summary>Extracts the metadata tokens from a method's IL (ECMA-335, partition III).</summary>
internal static class IlInstructions
{
    /// <summary>The opcode of the <c>constrained.</c> prefix, whose operand is the receiver type of the call that follows it.</summary>
    public const int Constrained = Wide | 0x16;

    private const int Wide = 0xFE00;
    private const int Switch = 0x45;

    /// <summary>Returns the tokens of types, methods and fields. Tokens of strings and call-site signatures are skipped.</summary>
    public static IReadOnlyList<(int Instruction, int Token)> Tokens(ReadOnlySpan<byte> code)
    {
        var tokens = new List<(int Instruction, int Token)>();
        while (code.Length > 0)
        {
            int instruction = code[0];
            code = code[1..];
            if (instruction == 0xFE)
            {
                instruction = Wide | code[0];
                code = code[1..];
            }
            var size = OperandSize(instruction);
            if (HasToken(instruction))
                tokens.Add((instruction, BinaryPrimitives.ReadInt32LittleEndian(code)));
            else if (instruction == Switch)
                size += BinaryPrimitives.ReadInt32LittleEndian(code) * sizeof(int);
            code = code[size..];
        }
        return tokens;
    }

    /// <summary>
    /// Returns whether the opcode's operand is a metadata token for a type, method or field. These opcodes are jmp, call, most object model
    /// instructions from callvirt to ldtoken, ldftn, ldvirtftn, initobj, constrained and sizeof.
    /// </summary>
    private static bool HasToken(int instruction) => instruction is 0x27 or 0x28
        or 0x6F or 0x70 or 0x71 or 0x73 or 0x74 or 0x75 or 0x79 or (>= 0x7B and <= 0x81)
        or 0x8C or 0x8D or 0x8F or 0xA3 or 0xA4 or 0xA5 or 0xC2 or 0xC6 or 0xD0
        or (Wide | 0x06) or (Wide | 0x07) or (Wide | 0x15) or Constrained or (Wide | 0x1C);

    private static int OperandSize(int instruction) => instruction switch
    {
        >= 0x0E and <= 0x13 or 0x1F or (>= 0x2B and <= 0x37) or 0xDE or (Wide | 0x12) or (Wide | 0x19) => 1,
        >= (Wide | 0x09) and <= (Wide | 0x0E) => 2,
        0x20 or 0x22 or 0x29 or (>= 0x38 and <= 0x44) or Switch or 0x72 or 0xDD => 4,
        0x21 or 0x23 => 8,
        _ => HasToken(instruction) ? sizeof(int) : 0,
    };
}
