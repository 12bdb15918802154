using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Repair;
using Cluster.Storage.Store;
using Cluster.TestSupport.Storage;

namespace Cluster.Simulation.Faults;

/// <summary>
/// Flips bits and zeroes blocks in the files of replicas, without telling them. A shard must survive all of it, so:
/// <list type="bullet">
/// <item>One replica at a time has a bad disk, on which anything that was synced may be hit. It may never open again.</item>
/// <item>The others lose values of data files and single bits of segments, as long as one of them keeps those records intact.</item>
/// </list>
/// </summary>
internal sealed class DiskDamage(SimulatedWorld world, SimulationRandom random)
{
    private const int SectorBytes = 512;

    private readonly List<Hit> _hits = [];
    private readonly HashSet<(SimulatedNode, string)> _files = [];

    /// <summary>As they were before any hit, which may change the length in a header.</summary>
    private readonly Dictionary<(SimulatedNode, SegmentHeader, int Offset), int> _batchBytes = [];

    private sealed record Hit(ShardGroup Shard, SimulatedNode Node, Lsn First, Lsn Last);

    public bool HasStruck { get; private set; }

    /// <summary>Whether a folder that was hit fails the check of `cluster verify`, or would after a power loss.</summary>
    public bool Remains(ShardGroup shard, SimulatedNode node)
    {
        if (!_hits.Exists(IsThere))
            return false;
        // The shared WAL would hide damage that a running replica still meets. A repair whose sync has failed is only in the page cache.
        var cached = node.Disk.Files.Fork();
        cached.DeleteFolder($"{SimulatedDisk.Folder}/{SharedWal.FolderName}");
        if (node.HasFolder(shard) && (Fails(cached) || Fails(Disk().AfterPowerLoss(new KeepsNothing()))))
            return true;
        _hits.RemoveAll(IsThere);
        return false;

        SimulatedFileLayer Disk() => world.Faults.IsActive ? node.Disk.Files : node.Disk.AfterWriteBack(shard);

        bool Fails(SimulatedFileLayer files) =>
            files.FolderExists(SimulatedDisk.FolderOf(shard)) && !LogVerifier.Verify(files, SimulatedDisk.FolderOf(shard)).Opens;

        bool IsThere(Hit hit) => (hit.Shard, hit.Node) == (shard, node);
    }

    /// <summary>A file that was hit has left the manifest. Keys point into it until its merge has ended.</summary>
    public bool IsBeingReplaced(SimulatedNode node, ShardStore store, string path) => _files.Contains((node, path))
        && store.MergeStatus.Running && store.Manifest?.Files.Any(file => path.EndsWith(file.Name, StringComparison.Ordinal)) == false;

    /// <summary>Names the damaged folders of voters.</summary>
    public string Describe() => string.Concat(world.Shards.SelectMany(
        shard => shard.CommittedConfiguration.Voters.Select(voter => world.NodeOf(voter.Node)).Where(node => Remains(shard, node)),
        static (shard, node) => $"; shard {shard.Id} is damaged on node {node.Index}"));

    /// <summary>All voters of the shard must be intact. Returns the nodes that it has hit.</summary>
    public List<SimulatedNode> Strike(ShardGroup shard)
    {
        var voters = shard.CommittedConfiguration.Voters.Select(voter => world.NodeOf(voter.Node)).ToArray();
        var bad = random.Chance(0.5) ? shard.Leader!.Node : random.Pick(voters);
        bool hitsOthers = random.Chance(0.6);
        for (int count = (int)random.Between(1, 8); count > 0; count--)
        {
            var node = hitsOthers ? random.Pick(voters) : bad;
            if (node.Find(shard) is { Core: not null } replica)
                Strike(replica, node == bad, Array.FindAll(voters, other => other != node && other != bad));
        }

        return [.. _hits.Where(hit => hit.Shard == shard).Select(static hit => hit.Node).Distinct()];
    }

    /// <summary>Tells the checks that the file with these records is damaged.</summary>
    public void Note(ShardGroup shard, SimulatedNode node, string path, Lsn first, Lsn last)
    {
        _hits.Add(new Hit(shard, node, first, last));
        HasStruck = true;
        _files.Add((node, path));
        node.Disk.ForgetInterruptedSync(path);
    }

    private void Strike(SimulatedReplica replica, bool isBad, SimulatedNode[] keepers)
    {
        var (shard, node, files, store) = (replica.Shard, replica.Node, replica.Node.Disk.Files, replica.Local.Store);
        string folder = SimulatedDisk.FolderOf(shard);
        string path = $"{folder}/{random.Pick(files.ListFiles(folder).Order(StringComparer.Ordinal).ToArray())}";
        byte[] bytes = files.ReadAll(path);
        var (first, last, from, to) = (Lsn.None, Lsn.None, 0, bytes.Length);
        var segment = Array.Find(store.Log.Segments, segment => segment.Path == path);
        if (segment is not null)
        {
            // Damage after the stored synced LSN looks like a torn write (docs/operations/repair.md). A failed sync stores nothing.
            var stored = store.Log.Failure is null ? files : files.AfterPowerLoss(new Random(0));
            var synced = Lsn.Min(ShardStateFile.Peek(stored, folder).Synced, store.CommitLsn);
            (first, last, to) = (segment.First, segment.First - 1, SegmentHeader.Bytes);
            while (to < bytes.Length && BatchHeader.TryRead(bytes.AsSpan(to), out var batch) && batch.Last <= synced
                && batch.First == last.Next)
            {
                var place = (node, segment.Header, to);
                _batchBytes.TryAdd(place, batch.Length);
                (last, to) = (batch.Last, Math.Min(bytes.Length, to + _batchBytes[place]));
            }

            if (last < first || (!isBad && IsHit(node)))
                return;
        }
        else if (store.Manifest?.Files.FirstOrDefault(file => path.EndsWith(file.Name, StringComparison.Ordinal)) is { Bytes: > 0 } data)
        {
            (first, last) = (data.First, data.Last);
            if (!isBad && DataSection.TryRead(bytes.AsSpan(DataFileHeader.Bytes), out var section))
                (from, to) = (DataFileHeader.Bytes + section.ValuesStart, DataFileHeader.Bytes + section.Length);
        }
        else if (!isBad || Path.GetExtension(path) is not (SegmentName.HintSuffix or ".manifest"))
        {
            return;
        }

        // No hit may take the last good copy, neither its own nor that of an earlier one.
        if (from >= to || !keepers.Any(keeper => !IsHit(keeper) && (last.IsNone || Holds(keeper)))
            || (!isBad && _hits.Exists(other => other.Shard == shard && other.Node != node && other.First <= last && other.Last >= first)))
            return;
        Note(shard, node, path, first, last);
        Damage(node, path, from, to, mayZero: isBad || from > 0);
        if (segment is not null)
            world.Bugs?.Damaged(segment.Checked, node);

        bool IsHit(SimulatedNode other) =>
            _hits.Exists(hit => (hit.Shard, hit.Node) == (shard, other) && hit.First <= last && hit.Last >= first);

        bool Holds(SimulatedNode other) =>
            shard.Replicas[other.Index].Holds(replica.Checker.Log[last], other.SavedState(shard)!.Value.Incarnation);
    }

    private void Damage(SimulatedNode node, string path, int from, int to, bool mayZero)
    {
        int at = from + random.Below(to - from);
        if (!mayZero || random.Chance(0.5))
        {
            world.Coverage.BitsFlipped++;
            world.Trace(node, $"a bit of byte {at} flips in {path}");
            node.Disk.Files.FlipBit(path, at * 8L + random.Below(8));
            return;
        }

        int block = random.Chance(0.7) ? SectorBytes : 8 * SectorBytes;
        (from, to) = (Math.Max(from, at / block * block), Math.Min(to, (at / block + 1) * block));
        world.Coverage.BlocksZeroed++;
        world.Trace(node, $"bytes {from} to {to} become zero in {path}");
        node.Disk.Files.Zero(path, from, to - from);
    }
}
