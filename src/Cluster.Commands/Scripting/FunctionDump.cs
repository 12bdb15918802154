using Cluster.Commands.Dump;

namespace Cluster.Commands.Scripting;

/// <summary>The payload of FUNCTION DUMP as in Redis: per library a type byte and its source, then the footer of a DUMP.</summary>
internal static class FunctionDump
{
    private const byte LibraryType = (byte)RdbCode.Library;

    public static ReadOnlySpan<byte> Write(Keyspace keys, IEnumerable<byte[]> sources)
    {
        var payload = keys.RentBuffer();
        foreach (byte[] source in sources)
        {
            payload.Append(LibraryType);
            payload.AppendString(source);
        }

        DumpFormat.AppendFooter(keys, payload);
        return payload.Span;
    }

    public static List<byte[]> Read(Keyspace? keys, ReadOnlySpan<byte> payload)
    {
        if (!DumpFormat.HasValidFooter(keys, payload)) throw new ScriptException("ERR DUMP payload version or checksum are wrong");
        var input = new DumpInput(keys, payload[..^DumpFormat.FooterBytes]);
        var buffer = new ByteBuffer();
        List<byte[]> sources = [];
        try
        {
            while (!input.IsAtEnd)
            {
                if (input.Byte() != LibraryType) throw new ScriptException("ERR given type is not a function");
                if (sources.Count == StoredLibraries.LibrariesMax) throw StoredLibraries.TooMany();
                sources.Add(input.String(buffer).ToArray());
            }
        }
        catch (DumpFormatException)
        {
            throw new ScriptException("ERR failed loading the given functions payload");
        }

        return sources;
    }
}
