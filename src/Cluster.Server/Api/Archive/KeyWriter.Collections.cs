using System.Text;
using Cluster.Storage;

namespace Cluster.Server.Api.Archive;

// A small collection is one RESTORE. A large one is built in parts under a temporary name, and then renamed. So it appears whole or not
// at all. The temporary key expires if the restore is interrupted.
internal sealed partial class KeyWriter
{
    private const long TemporaryMillis = 10 * 60_000;

    /// <summary>The commands between MULTI and EXEC.</summary>
    private const int RenameCommands = 3;

    private OfflineDump? _dump;

    /// <summary>Queues a collection of a restored shard. <paramref name="timeToLive"/> is as for <see cref="Set"/>.</summary>
    public void SetCollection(ShardStore store, ReadOnlySpan<byte> key, long timeToLive)
    {
        if (_dump?.Store != store) _dump = new OfflineDump(store, database);
        (timeToLive, bool hasFieldTimes) = _dump.ExpiryOf(key);
        int slot = HashSlot.Of(key);
        byte[]? temporary = null;
        var last = _dump.Write(key, WritePart);
        if (temporary is null)
        {
            Restore(key, MillisOf(timeToLive), last, onlyMissing ? default : "REPLACE"u8, RequestKind.Key);
            return;
        }

        WritePart(last);
        Rename(temporary, key, timeToLive, hasFieldTimes);

        void WritePart(ReadOnlySpan<byte> payload)
        {
            if (temporary is null && hasFieldTimes) AddPlaceholder(temporary = TemporaryNameIn(slot));
            var option = temporary is null ? "REPLACE"u8 : "APPEND"u8;
            Restore(temporary ??= TemporaryNameIn(slot), TemporaryMillis, payload, option, RequestKind.Part);
            // A redirect could reorder parts that are in flight together.
            Finish();
        }
    }

    /// <summary>The name is new each time, so that two restores cannot mix their parts.</summary>
    private static byte[] TemporaryNameIn(int slot)
    {
        Span<byte> digits = stackalloc byte[StrictInteger.LengthMax];
        int tag = 0;
        while (HashSlot.Of(digits[..StrictInteger.Format(tag, digits)]) != slot) tag++;
        return Encoding.ASCII.GetBytes(FormattableString.Invariant($"cluster-restore:{{{tag}}}:{Guid.NewGuid():N}"));
    }

    /// <summary>Reads all replies of the transaction. Returns its first error, or else the reply of its RENAME.</summary>
    private static string ReplyToRename(KeyConnection input, bool hasPlaceholder)
    {
        var lines = new List<string>();
        int commands = RenameCommands + (hasPlaceholder ? 1 : 0);
        while (lines.Count < commands + 2) lines.Add(input.ReadLine());
        for (int i = lines[^1].StartsWith('*') ? commands : 0; i > 0; i--) lines.Add(input.ReadLine());

        // A key that was left alone has no placeholder to remove, and may have another type.
        int renamed = commands + 3;
        return lines.ElementAtOrDefault(renamed) == ":0" ? ":0" : lines.Find(static line => line.StartsWith('-')) ?? lines[renamed];
    }

    private void Restore(ReadOnlySpan<byte> key, long millis, ReadOnlySpan<byte> payload, ReadOnlySpan<byte> option, RequestKind kind)
    {
        var command = Begin(option.IsEmpty ? 4 : 5, "RESTORE"u8, key);
        command.Bulk(millis);
        command.Bulk(payload);
        if (!option.IsEmpty) command.Bulk(option);
        Queue(ref command, key, kind);
    }

    /// <summary>A field named like its key. It keeps the hash if all fields of the first parts expire meanwhile.</summary>
    private void AddPlaceholder(ReadOnlySpan<byte> temporary)
    {
        var command = Begin(8, "HSETEX"u8, temporary);
        foreach (string word in (string[])["PX", $"{TemporaryMillis}", "FIELDS", "1"]) command.Bulk(word);
        command.Bulk(temporary);
        command.Bulk(0);
        Queue(ref command, temporary, RequestKind.Part);
        Finish();
    }

    private void Rename(ReadOnlySpan<byte> temporary, ReadOnlySpan<byte> key, long timeToLive, bool hasPlaceholder)
    {
        _encoded.Append("*1\r\n$5\r\nMULTI\r\n"u8);
        var command = timeToLive == 0 ? Begin(2, "PERSIST"u8, temporary) : Begin(3, "PEXPIRE"u8, temporary);
        if (timeToLive != 0) command.Bulk(MillisOf(timeToLive));
        command.Flush();
        command = Begin(3, onlyMissing ? "RENAMENX"u8 : "RENAME"u8, temporary);
        command.Bulk(key);
        command.Flush();
        if (hasPlaceholder)
        {
            command = Begin(3, "HDEL"u8, key);
            command.Bulk(temporary);
            command.Flush();
        }

        command = Begin(2, "DEL"u8, temporary);
        command.Raw("*1\r\n$4\r\nEXEC\r\n"u8);
        Queue(ref command, key, hasPlaceholder ? RequestKind.RenameWithPlaceholder : RequestKind.Rename);
        Finish();
    }
}
