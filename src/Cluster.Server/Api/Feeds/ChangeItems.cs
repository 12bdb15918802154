using Cluster.Actors.Slots.Changes;
using Cluster.Storage;

namespace Cluster.Server.Api.Feeds;

/// <summary>The changes of strings as the items of a piece: their count, and then the fields of each. They travel between nodes.</summary>
internal static class ChangeItems
{
    private const int FieldBytes = 4 * sizeof(long) + 3 * sizeof(int) + 5;
    private const sbyte NoDatabase = -1;

    public static byte[] Write(List<Change> changes)
    {
        byte[] items = new byte[sizeof(int) + changes.Sum(static change => FieldBytes + change.Key.Length + change.Value.Length)];
        using var to = new BinaryWriter(new MemoryStream(items));
        to.Write(changes.Count);
        foreach (var change in changes)
        {
            to.Write(change.Lsn.Value);
            to.Write(change.Term.Value);
            to.Write(change.Time);
            to.Write((byte)change.Kind);
            to.Write(change.Key.Length);
            to.BaseStream.Write(change.Key.Span);
            to.Write(change.Value.Length);
            to.BaseStream.Write(change.Value.Span);
            to.Write(change.ExpiresAt);
            to.Write(change.EndsRecord);
            to.Write((byte)change.Type);
            to.Write((sbyte)(change.Database ?? NoDatabase));
            to.Write((sbyte)(change.OtherDatabase ?? NoDatabase));
            to.Write(change.OmittedBytes);
        }

        return items;
    }

    /// <summary>Each key and value gets its own array, so an application may keep one without the rest.</summary>
    public static List<Change> Read(int shard, byte[] items)
    {
        using var from = new BinaryReader(new MemoryStream(items));
        var changes = new List<Change>();
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            changes.Add(new Change(
                shard, new Lsn(from.ReadInt64()), new Term(from.ReadInt64()), Time: from.ReadInt64(), (ChangeKind)from.ReadByte(),
                Key: Bytes(), Value: Bytes(), ExpiresAt: from.ReadInt64(), EndsRecord: from.ReadBoolean(), (KeyType)from.ReadByte())
            {
                Database = Database(),
                OtherDatabase = Database(),
                OmittedBytes = from.ReadInt32(),
            });
        }

        return changes;

        byte[] Bytes() => from.ReadBytes(from.ReadInt32());

        int? Database() => from.ReadSByte() is not NoDatabase and var number ? number : null;
    }
}
