using Cluster.Commands.Collections;
using Cluster.Commands.Json;
using Cluster.Storage.Keys.Usage;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Dump;

/// <summary>
/// DUMP and RESTORE, with the payloads of Redis. APPEND is an addition: it adds a payload to an existing collection, so that one that is
/// too large for a command can be built in parts.
/// </summary>
internal static class DumpCommands
{
    private const string Syntax = "key ttl serialized-value [REPLACE | APPEND] [ABSTTL] [IDLETIME seconds] [FREQ frequency]";

    public static readonly DataCommand[] All =
    [
        new("dump", 2, ReadOnly, OneKey, "key", "Returns a key's value in the format of Redis.", Dump),
        new("restore", -4, Write | Dangerous, OneKey, Syntax, "Creates a key from a payload of DUMP.", Restore),
        new("restore-asking", -4, Write | Dangerous, OneKey, Syntax, "RESTORE, as MIGRATE sends it from a Redis Cluster.", Restore),
    ];

    private record struct Options(bool Replaces, bool Appends, bool IsAbsolute, bool HasIdleTime, bool HasFrequency, KeyHeat? Heat);

    private static void Dump(ref CommandCall call)
    {
        if (call.Keys.Find(call[1]).Exists) call.Reply.Bulk(DumpWriter.Write(call.Keys, call[1]));
        else call.Reply.Nil();
    }

    private static void Restore(ref CommandCall call)
    {
        if (!TryParse(ref call, out var options) || !TryCheck(ref call, options, out long expiresAt)) return;
        try
        {
            if (!TryLoad(ref call, options.Appends, expiresAt)) return;
            if (options.Heat is { } heat) call.Keys.Staged.SetHeat(call[1], heat);
            call.Reply.Ok();
        }
        catch (DumpFormatException)
        {
            call.Keys.Abandon();
            call.Fail("ERR Bad data format"u8);
        }
    }

    private static bool TryParse(ref CommandCall call, out Options options)
    {
        options = default;
        for (int i = 4; i < call.Count; i++)
        {
            bool hasValue = i + 1 < call.Count;
            if (call.Is(i, "REPLACE"u8) && !options.Appends) options.Replaces = true;
            else if (call.Is(i, "APPEND"u8) && !options.Replaces) options.Appends = true;
            else if (call.Is(i, "ABSTTL"u8)) options.IsAbsolute = true;
            else if (call.Is(i, "IDLETIME"u8) && hasValue && !options.HasFrequency)
            {
                if (!call.TryInteger(++i, out long seconds)) return false;
                if (seconds < 0) return call.Fail("ERR Invalid IDLETIME value, must be >= 0"u8);
                (options.HasIdleTime, options.Heat) = (true, KeyHeat.New with { IdleSeconds = seconds });
            }
            else if (call.Is(i, "FREQ"u8) && hasValue && !options.HasIdleTime)
            {
                if (!call.TryInteger(++i, out long frequency)) return false;
                if (frequency is < 0 or > 255) return call.Fail("ERR Invalid FREQ value, must be >= 0 and <= 255"u8);
                (options.HasFrequency, options.Heat) = (true, new KeyHeat(0, (int)frequency));
            }
            else
            {
                return call.FailSyntax();
            }
        }

        return true;
    }

    private static bool TryCheck(ref CommandCall call, Options options, out long expiresAt)
    {
        expiresAt = 0;
        bool exists = call.Keys.Find(call[1]).Exists;
        if (exists && !options.Replaces && !options.Appends) return call.Fail("BUSYKEY Target key name already exists."u8);
        if (!exists && options.Appends) return call.Fail("ERR no such key"u8);
        if (!call.TryInteger(2, out long millis)) return false;
        if (millis < 0) return call.Fail("ERR Invalid TTL value, must be >= 0"u8);
        if (!DumpFormat.HasValidFooter(call.Keys, call[3])) return call.Fail("ERR DUMP payload version or checksum are wrong"u8);
        if (millis > 0) expiresAt = DumpFormat.ExpiryOf(call.Keys, options.IsAbsolute ? millis : -millis);
        return true;
    }

    private static bool TryLoad(ref CommandCall call, bool appends, long expiresAt)
    {
        var keys = call.Keys;
        DumpFormatException.ThrowUnless(call[3].Length > DumpFormat.FooterBytes);
        var input = new DumpInput(keys, call[3][1..^DumpFormat.FooterBytes]);
        int version = DumpFormat.VersionOf(call[3]);
        var encoding = DumpTypes.OfPayload(call[3]);
        if (DumpTypes.KeyTypeOf(encoding) is not { } type)
            return call.Fail($"ERR Bad data format: {DumpFormat.Unsupported(encoding, version)}");
        if (type == KeyType.Json && appends) return call.Fail("ERR a JSON document is restored whole, without APPEND"u8);
        if (type == KeyType.Json && !JsonWrites.TryAdmit(ref call)) return false;
        ReadOnlySpan<byte> text = default;
        Collection? collection = null;
        if (type == KeyType.String)
        {
            text = input.String(keys.RentBuffer());
            DumpFormatException.ThrowUnless(input.IsAtEnd && !appends);
        }
        else
        {
            if (!appends) collection = keys.Create(type);
            else if (!call.TryOpen(1, type, out collection)) return false;
            var loader = new CollectionLoader(keys, collection, encoding);
            new DumpReader(keys).Read(encoding, ref input, ref loader);
            if (input.HasSkipped) return call.Fail($"ERR Bad data format: {JsonDump.Rule}");
            DumpFormatException.ThrowUnless(input.IsAtEnd);
            loader.Complete();
        }

        if (expiresAt != 0 && expiresAt <= keys.Staged.ClusterTime)
        {
            if (keys.Delete(call[1])) keys.Notify(KeyEvent.Generic, "del"u8, call[1]);
            return true;
        }

        if (collection is null) keys.SetString(call[1], text, expiresAt);
        else if (appends) (collection.ExpiresAt, collection.IsChanged) = (expiresAt, true);
        else keys.Store(call[1], collection, expiresAt);
        keys.Notify(KeyEvent.Generic, "restore"u8, call[1]);
        return true;
    }
}
