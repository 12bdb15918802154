using Cluster.Commands.Dump;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using ClusterConnections;

namespace Cluster.Server.Api.Recovery;

/// <summary>One key at one version. It holds the first part of the value, and fetches the others whenever they are read.</summary>
internal sealed class DumpedKey
{
    private const int FirstPartBytes = 64 << 10, PartBytes = 1 << 20;

    /// <summary>The items of a reply of DUMP.PART.</summary>
    private const int CursorItem = 0, VersionItem = 1, ExpiryItem = 2, PayloadItem = 3;

    private readonly IKeyCommands _source;
    private readonly RespReply _first;

    private DumpedKey(IKeyCommands source, int database, byte[] name, RespReply first)
    {
        _source = source;
        _first = first;
        Database = database;
        Name = name;
    }

    public int Database { get; }

    public byte[] Name { get; }

    public bool Exists => _first.Items is not null;

    /// <summary>The cluster has the key, but no intact copy of its value.</summary>
    public bool IsUnreadable => _first.IsError;

    /// <summary>The other members that describe the value need it to exist.</summary>
    public DumpType Encoding => DumpTypes.OfPayload(_first[PayloadItem].Bytes);

    public KeyType Type => DumpTypes.KeyTypeOf(Encoding)!.Value;

    /// <summary>In ms since 1970; 0 for never.</summary>
    public long ExpiresAt => _first[ExpiryItem].Number;

    /// <summary>The bytes that it keeps in memory.</summary>
    public int HeldBytes => Name.Length + (Exists ? _first[PayloadItem].Bytes.Length : 0);

    /// <summary>Holds until the key is written, or created if it is missing. A failover or a merge of files also ends it.</summary>
    public WriteGuard Unchanged =>
        Exists ? new(PartOf(Name, cursor: 0, bytes: 0), VersionItem, _first[VersionItem]) : WriteGuard.Missing(Name);

    public static DumpedKey Read(IKeyCommands source, int database, byte[] name) => ReadAll(source, database, [name])[0];

    public static DumpedKey[] ReadAll(IKeyCommands source, int database, IReadOnlyList<byte[]> names)
    {
        var replies = source.Run(database, [.. names.Select(name => PartOf(name, cursor: 0, FirstPartBytes))]);
        return [.. names.Zip(replies, (name, reply) => new DumpedKey(source, database, name, reply))];
    }

    public bool HasExpiredAt(long millis) => Exists && ExpiresAt != 0 && ExpiresAt <= millis;

    /// <summary>The value as payloads for RESTORE, of which all but the first need APPEND.</summary>
    /// <exception cref="KeyChangedException">The key was written between two parts.</exception>
    public IEnumerable<byte[]> Payloads()
    {
        for (var part = _first; ; part = _source.Run(Database, [PartOf(Name, part[CursorItem].Number, PartBytes)])[0])
        {
            if (part.Items is null || part[VersionItem].Number != _first[VersionItem].Number) throw new KeyChangedException();
            yield return part[PayloadItem].Bytes;
            if (part[CursorItem].Number == 0) yield break;
        }
    }

    /// <inheritdoc cref="Payloads" path="/exception"/>
    public void ReadInto(IValueSink sink)
    {
        foreach (byte[] payload in Payloads()) Read(payload, sink);
    }

    public static void Read(byte[] payload, IValueSink sink)
    {
        var type = DumpTypes.OfPayload(payload);
        var input = new DumpInput(keys: null, payload.AsSpan(1..^DumpFormat.FooterBytes));
        if (type == DumpType.String) sink.Element(StringIn(payload));
        else new DumpReader(keys: null).Read(type, ref input, ref sink);
    }

    public static ReadOnlySpan<byte> StringIn(byte[] payload) =>
        new DumpInput(keys: null, payload.AsSpan(1..^DumpFormat.FooterBytes)).String(new ByteBuffer());

    private static KeyCommand PartOf(byte[] name, long cursor, int bytes) => KeyCommand.Of("DUMP.PART", name, cursor, bytes);
}

/// <summary>A large key of a running cluster was written while its parts were read.</summary>
internal sealed class KeyChangedException() : Exception("the key has changed while it was read");
