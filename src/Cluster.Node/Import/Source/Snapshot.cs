using System.Collections;
using System.Text;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Node.Import.Source;

/// <summary>Passes the keys of an RDB file that a cluster can hold to a sink, and notes the others.</summary>
internal static class Snapshot
{
    public const string TooLarge = "a string or element may have at most 64 MiB, and " + JsonDump.Rule;
    public const string NameTooLong = "a name may have at most 1 MiB";

    /// <summary>Returns the database that is selected for the commands after it.</summary>
    /// <param name="slots">Those of the master of a Redis Cluster that sends it. The other masters are read too.</param>
    public static long Read(ByteSource source, KeySink sink, Inventory found, ImportOptions options, BitArray? slots = null)
    {
        long selected = 0;
        for (var reader = new RdbReader(source); reader.TryNext(out var item);)
        {
            options.Stop.ThrowIfCancellationRequested();
            switch (item.Kind)
            {
                case RdbItemKind.Key or RdbItemKind.ModuleKey when !options.Map.Selection.Has(item.Database, item.Name):
                    if (item.Kind == RdbItemKind.Key) reader.TryReadValue(item.Type, KeySink.Nowhere);
                    break;
                case RdbItemKind.Key when reader.IsArriving(item.Name) && slots?.Get(HashSlot.Of(item.Name)) != true:
                    if (slots is null) LeaveOut(item, "its hash slot was still arriving from another master, whose file has it", found);
                    reader.TryReadValue(item.Type, KeySink.Nowhere);
                    break;
                case RdbItemKind.Key when options.Refusal(item.Type) is { } cause:
                    LeaveOut(item, cause, found);
                    reader.TryReadValue(item.Type, KeySink.Nowhere);
                    break;
                case RdbItemKind.Key:
                    ReadKey(reader, item, sink, found, options.Map);
                    break;
                case RdbItemKind.Library:
                    found.Libraries++;
                    sink.AddLibrary(item.Text.ToArray());
                    break;
                case RdbItemKind.ModuleKey:
                    found.Modules.Add(item.Name);
                    found.Refuse($"the module type {Encoding.ASCII.GetString(item.Text)} is not supported", item.Name);
                    break;
                case RdbItemKind.ModuleData:
                    found.ModuleData = Encoding.ASCII.GetString(item.Text);
                    break;
                case RdbItemKind.Property when item.Name.SequenceEqual("repl-stream-db"u8):
                    DumpFormatException.ThrowUnless(StrictInteger.TryParse(item.Text, out selected));
                    break;
            }
        }

        return selected;
    }

    private static void LeaveOut(in RdbItem key, string cause, Inventory found)
    {
        found.Refuse(cause, key.Name);
        found.LeftOut.Add(key.Database, key.Name);
    }

    private static void ReadKey(RdbReader reader, in RdbItem item, KeySink sink, Inventory found, DatabaseMap map)
    {
        int? database = map.Of(item.Database);
        if (database is null || item.Name.Length > KeyOperationFormat.KeyBytesMax)
        {
            found.Refuse(database is null ? map.Homeless(item.Database) : NameTooLong, item.Name);
            reader.TryReadValue(item.Type, KeySink.Nowhere);
            return;
        }

        var key = new KeyHeader(database.Value, item.Name, item.Type, item.ExpiresAt);
        if (item.Type == DumpType.String && reader.TryReadString(out var text)) sink.AddString(key, text);
        else if (item.Type != DumpType.String && reader.TryReadValue(item.Type, sink.Begin(key))) sink.End(key);
        else
        {
            sink.Abandon();
            LeaveOut(item, TooLarge, found);
            return;
        }

        found.Keys[key.Database]++;
    }
}
