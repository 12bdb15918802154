using System.Text;
using Cluster.Commands.Notes;
using Cluster.Commands.Placement;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Records;
using Cluster.Storage.Store;

namespace Cluster.Server.Tests.Support;

internal static class FedChanges
{
    /// <summary>In place of the changes from a record on: the shard must be copied again.</summary>
    public const string Copy = "copy";

    /// <summary>What a feed of edits makes of the committed records: each operation with its database, key and arguments.</summary>
    public static List<string> Of(ShardStore store, Lsn after = default, KeyRange? keys = null)
    {
        using var records = new CommittedRecords(shard: 0, ReadVerdict.Done, after, tag: null) { Keys = keys ?? KeyRange.All };
        using (var log = store.ReadCommitted(after))
        {
            while (log.MoveNext()) records.Add(log.Current, bytesExpected: 1 << 20);
        }

        List<string> changes = [];
        foreach (var piece in new ElementReader { TakesEdits = true }.Read(records, new FeedPosition(FeedStage.Reading, after.Value)))
        {
            string key = "";
            List<ReadOnlyMemory<byte>> arguments = [];
            for (var reader = new NoteReader(piece.Items); reader.TryNext(out var code, arguments); arguments.Clear())
            {
                string[] words = [.. arguments.Select(static argument => Encoding.Latin1.GetString(argument.Span))];
                if (code == NoteCode.Key) key = $"{(int)words[0][0]}:{words[0][1..]}";
                else if (code != NoteCode.Write) changes.Add(string.Join(' ', [$"{code}".ToLowerInvariant(), key, .. words]));
            }

            if (piece.Position.Stage == FeedStage.Copying) changes.Add(Copy);
        }

        return changes;
    }
}
