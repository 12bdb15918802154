using System.Runtime.InteropServices;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Store;

namespace Cluster.Simulation.Checks;

/// <summary>Every record that was ever appended to one shard. Each log is a path from the root.</summary>
internal sealed class RecordTree(Configuration first)
{
    private readonly Dictionary<long, SeenRecord> _records = [];

    public SeenRecord Root { get; } = new(first);

    /// <summary>The largest number of voters in any configuration so far.</summary>
    public int MostVoters { get; private set; } = first.Voters.Length;

    public int FewestVoters { get; private set; } = first.Voters.Length;

    public SeenRecord? Find(Term term, Lsn lsn) => lsn.IsNone ? Root : _records.GetValueOrDefault(KeyOf(term, lsn));

    /// <summary>Returns the store's last record. Records that are new to the tree are read from the store.</summary>
    public SeenRecord LastOf(ShardStore store, long now)
    {
        SeenRecord? last = null;
        for (var lsn = store.LastLsn.Next; last is null;)
        {
            lsn -= 1;
            last = Find(store.Terms.TermAt(lsn), lsn);
        }

        while (last.Lsn < store.LastLsn)
        {
            if (store.Log.TryRead(last.Lsn, 1, out var slice) != LogReadOutcome.Records)
                store.Log.ReadFromDisk(last.Lsn, 1, out slice);
            using (slice)
                last = new SeenRecord(last, RecordView.FromTrusted(slice!.Range(0)), now);
            _records.Add(KeyOf(last.Term, last.Lsn), last);
            FewestVoters = Math.Min(FewestVoters, last.Configuration.Voters.Length);
            MostVoters = Math.Max(MostVoters, last.Configuration.Voters.Length);
        }

        return last;
    }

    private static long KeyOf(Term term, Lsn lsn) => (term.Value << 20) + lsn.Value;
}

/// <summary>A path through a <see cref="RecordTree"/>, indexed by LSN. It includes the records that a store has released.</summary>
internal sealed class RecordPath(SeenRecord root)
{
    private readonly List<SeenRecord> _records = [root];

    public SeenRecord Last { get; private set; } = root;

    public SeenRecord this[Lsn lsn] => _records[(int)lsn.Value];

    public bool Contains(SeenRecord record) => record.Lsn <= Last.Lsn && this[record.Lsn] == record;

    public void MoveTo(SeenRecord last)
    {
        Last = last;
        CollectionsMarshal.SetCount(_records, (int)last.Lsn.Value + 1);
        for (var record = last; this[record.Lsn] != record; record = record.Previous)
            _records[(int)record.Lsn.Value] = record;
    }
}
