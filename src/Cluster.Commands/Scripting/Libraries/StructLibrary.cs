namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`struct`: converts between values and the bytes of C structs.</summary>
internal static class StructLibrary
{
    public static readonly (string, LuaFunction)[] Functions = [("pack", Pack), ("unpack", Unpack), ("size", Size)];

    private static int Pack(LuaStack lua)
    {
        var format = new Format(lua);
        var to = lua.Buffer;
        for (int argument = 2; format.Next();)
        {
            to.Reserve(format.Padding(to.Length - lua.Runtime.BufferStart)).Clear();
            if (format.Code == 'x') to.Append(0);
            else if (format.Code is 'c' or 's')
            {
                var text = lua.CheckBytes(argument);
                if (text.Length < format.Size) throw new LuaArgumentException(argument, "string too short");
                to.Append(format.Size == 0 ? text : text[..format.Size]);
                if (format.Code == 's') to.Append(0);
                argument++;
            }
            else format.Write(lua.CheckNumber(argument++), to.Reserve(format.Size));
        }

        return lua.PushBuffer();
    }

    private static int Unpack(LuaStack lua)
    {
        var format = new Format(lua);
        var data = lua.CheckBytes(2);
        long at = lua.OptionalInteger(3, 1) - 1;
        if (at < 0) throw new LuaArgumentException(3, "offset must be 1 or greater");
        lua.Top = 2;
        while (format.Next())
        {
            at += format.Padding(at);
            long size = format is { Code: 'c', Size: 0 } ? PopSize(lua) : format.Size;
            if (size < 0 || size > data.Length - at) throw new LuaArgumentException(2, "data string too short");
            if (lua.Top > LuaStack.ResultsMax || !lua.TryReserve(1)) throw new LuaException("stack overflow (too many results)");
            var rest = data[(int)at..];
            if (format.Code == 's')
            {
                size = rest.IndexOf((byte)0) + 1;
                lua.Push(size > 0 ? rest[..((int)size - 1)] : throw new LuaException("unfinished string in data"));
            }
            else if (format.Code == 'c') lua.Push(rest[..(int)size]);
            else if (format.Code != 'x') lua.Push(format.Read(rest[..(int)size]));

            at += size;
        }

        lua.Push(at + 1);
        return lua.Top - 2;
    }

    private static long PopSize(LuaStack lua)
    {
        if (lua.Top == 2 || !lua.TryNumber(-1, out double size)) throw new LuaException("format 'c0' needs a previous size");
        lua.Pop();
        return (long)size;
    }

    private static int Size(LuaStack lua)
    {
        long size = 0;
        for (var format = new Format(lua); format.Next(); size += format.Padding(size) + format.Size)
            if (format.Size == 0) throw new LuaArgumentException(1, $"option '{(format.Code == 's' ? "s" : "c0")}' has no fixed size");
        return lua.Push(size);
    }

    /// <summary>Steps through the fields of the format in argument 1.</summary>
    private ref struct Format(LuaStack lua)
    {
        private const int IntegerBytesMax = 32;

        private ReadOnlySpan<byte> _rest = lua.CheckBytes(1);
        private bool _isBigEndian;
        private int _alignment = 1;

        public char Code { get; private set; }

        /// <summary>0 for a string of any length.</summary>
        public int Size { get; private set; }

        public bool Next()
        {
            while (!_rest.IsEmpty)
            {
                lua.Spend();
                Code = (char)_rest[0];
                _rest = _rest[1..];
                if (Code is '<' or '>') _isBigEndian = Code == '>';
                else if (Code == '!')
                {
                    _alignment = ReadNumber(otherwise: 8);
                    if (!int.IsPow2(_alignment)) throw new LuaException($"alignment {_alignment} is not a power of 2");
                }
                else if (Code != ' ')
                {
                    Size = ReadSize();
                    return true;
                }
            }

            return false;
        }

        public readonly int Padding(long offset) => Size == 0 || Code == 'c' ? 0 : (int)(-offset & (Math.Min(Size, _alignment) - 1));

        public readonly void Write(double value, Span<byte> to)
        {
            long bits = Code switch
            {
                'f' => BitConverter.SingleToInt32Bits((float)value),
                'd' => BitConverter.DoubleToInt64Bits(value),
                _ => CNumbers.ToBits(value),
            };
            for (int i = 0; i < to.Length; i++, bits >>>= 8) to[_isBigEndian ? to.Length - 1 - i : i] = (byte)bits;
        }

        public readonly double Read(ReadOnlySpan<byte> from)
        {
            long bits = 0;
            for (int i = 0; i < from.Length; i++) bits = (bits << 8) | from[_isBigEndian ? i : from.Length - 1 - i];
            int unused = 64 - 8 * Math.Min(from.Length, 8);
            if (Code == 'f') return BitConverter.Int32BitsToSingle((int)bits);
            if (Code == 'd') return BitConverter.Int64BitsToDouble(bits);
            return char.IsAsciiLetterLower(Code) ? bits << unused >> unused : (double)(ulong)bits;
        }

        private int ReadSize() => Code switch
        {
            's' => 0,
            'b' or 'B' or 'x' => 1,
            'h' or 'H' => 2,
            'f' => 4,
            'l' or 'L' or 'T' or 'd' => 8,
            'c' => ReadNumber(otherwise: 1),
            'i' or 'I' => ReadNumber(otherwise: 4) is var size && size <= IntegerBytesMax
                ? size
                : throw new LuaException($"integral size {size} is larger than limit of {IntegerBytesMax}"),
            _ => throw new LuaArgumentException(1, $"invalid format option '{Code}'"),
        };

        private int ReadNumber(int otherwise)
        {
            var digits = _rest[..^_rest.TrimStart("0123456789"u8).Length];
            _rest = _rest[digits.Length..];
            if (digits.IsEmpty) return otherwise;
            return int.TryParse(digits, out int number) ? number : throw new LuaException("integral size overflow");
        }
    }
}
