using Cluster.Archive.Moves;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Keys;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Moves;

/// <summary>An archived cluster whose keys move step by step, with what its clients could read at each moment.</summary>
internal sealed class MovingArchive : IDisposable
{
    private const int Keys = 12;

    private readonly Random _random = new(7);
    private readonly SortedDictionary<string, string> _model = new(StringComparer.Ordinal);
    private List<ArchivedShard> _map = [new(0, 1, 0, Keys - 1, ArchivedLife.Serving, 0, 0)];
    private int _infos = 1;
    private int _move;
    private int _folders;

    public MovingArchive()
    {
        Real.Tick();
        Real.Describe(_infos, history: null);
        Write(10);
    }

    public RealArchive Real { get; } = new(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);

    /// <summary>After each step.</summary>
    public List<(long Time, string Keys)> Moments { get; } = [];

    public string Model => Text(_model);

    public List<string> Infos { get; } = [];

    public List<int> Children => History.ChildrenOf(_move);

    private List<int> Parents => History.ParentsOf(_move);

    private MoveHistory History => new(_map);

    /// <param name="among">The shards that serve, if the map does not say so yet.</param>
    public void Write(int count, List<int>? among = null)
    {
        for (var i = 0; i < count; i++)
        {
            var number = _random.Next(Keys);
            var (key, shard) = ($"{number}", (among ?? History.After(History.Finished)).Find(one => Owns(one, number)));
            if (among?.Exists(one => Owns(one, number)) == false)
                continue;
            if (_random.Next(4) == 0 && _model.Remove(key))
                Real.Delete(shard, key);
            else
                Real.Put(shard, key, _model[key] = $"{Real.Now}");
        }

        Note();
    }

    /// <summary>Plans a move of all keys to that many shards, and copies some while clients write.</summary>
    public void Begin(int shards)
    {
        _move++;
        Change(shard => shard.Life == ArchivedLife.Serving ? shard with { LeftIn = _move } : shard,
            Enumerable.Range(0, shards).Select(i =>
                new ArchivedShard(0, 1, i * Keys / shards, ((i + 1) * Keys / shards) - 1, ArchivedLife.Planned, _move, 0)));
        Children.ForEach(Real.Add);
        Mark(Parents, MovePhase.Moving);
        Mark(Children, MovePhase.Filling);
        Copy();
        Write(6);
    }

    public void Seal()
    {
        Mark(Parents, MovePhase.Paused);
        Copy();
        Mark(Parents, MovePhase.Sealed);
    }

    public void Open()
    {
        Mark(Children, MovePhase.Ready);
        foreach (var child in Children)
        {
            Mark([child], MovePhase.Open);
            Write(6, [child]);
        }
    }

    public void Finish() => Change(shard => shard.BornIn == _move ? shard with { Life = ArchivedLife.Serving }
        : shard.LeftIn == _move ? shard with { Life = ArchivedLife.Retired }
        : shard);

    public void DropParents()
    {
        Real.Upload(asTail: true);
        Real.StoreHeads();
        Parents.ForEach(Real.Remove);
        Change(shard => shard.LeftIn == _move ? shard with { Life = ArchivedLife.Gone } : shard);
    }

    public void Move(int shards)
    {
        Begin(shards);
        Real.Upload(asTail: false);
        Seal();
        Open();
        Finish();
        DropParents();
        Write(6);
    }

    /// <summary>The children are never archived.</summary>
    public void Cancel()
    {
        Mark(Parents, MovePhase.Paused);
        Mark(Parents, MovePhase.Open);
        Children.ForEach(Real.Remove);
        Change(shard => shard.BornIn == _move ? shard with { Life = ArchivedLife.Gone, LeftIn = _move }
            : shard.LeftIn == _move ? shard with { LeftIn = 0 }
            : shard);
        Write(6);
    }

    public void Mark(List<int> shards, MovePhase phase)
    {
        foreach (var shard in shards)
        {
            Real.Mark(shard, phase, _move);
            Note();
        }
    }

    public void Upload(int? except = null)
    {
        Real.Tick();
        Real.Upload(asTail: false, except);
    }

    public RestoreOptions NewFolder() => Real.Options($"restored-{_folders++}");

    public async Task<string> RestoreAsync(RestoreRequest request, bool acceptGap = false)
    {
        var options = NewFolder() with { AcceptGap = acceptGap, Patience = TimeSpan.Zero };
        return KeysOf(options, (await ArchiveRestore.RunAsync(options, request)).Cluster);
    }

    /// <summary>Asserts that the folder has exactly the shards of its map, that each serves, and that no key is in two of them.</summary>
    public string KeysOf(RestoreOptions options, RestoredCluster cluster)
    {
        Assert.Equal(
            cluster.Serving.Select(options.FolderOf).Order(),
            Directory.GetDirectories(options.Folder).Select(Path.GetFileName).Where(name => name != options.FolderOf(-1)).Order());
        var keys = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var shard in cluster.Serving)
        {
            var folder = Path.Combine(options.Folder, options.FolderOf(shard));
            using (var open = RestoringShard.Open(folder, shard, cluster.Cluster, Real.Environment, isLasting: false, default))
            {
                var mark = StoredMark.Of(open.Store);
                Assert.True(mark.Phase == MovePhase.Open || (mark.Phase == MovePhase.None && shard == 0), $"shard {shard} has {mark}");
                Assert.InRange(mark.Move, 0, cluster.History?.Newest ?? 0);
            }

            foreach (var (key, value) in Real.Keys(folder, shard, cluster.Cluster, now: 0))
                keys.Add(key, value);
        }

        return Text(keys);
    }

    public async Task DeleteAsync(string part)
    {
        var names = await Real.Store.ListAsync(Real.Place.Path).Select(static item => item.Name).ToListAsync();
        foreach (var name in names.Where(name => name.Contains(part, StringComparison.Ordinal)))
            await Real.Store.DeleteAsync(name);
    }

    public void Dispose() => Real.Dispose();

    private static string Text(SortedDictionary<string, string> keys) => string.Join(' ', keys);

    private bool Owns(int shard, int key) => _map[shard].First <= key && key <= _map[shard].Last;

    private void Note() => Moments.Add((Real.Now, Model));

    private void Copy()
    {
        for (var number = 0; number < Keys; number++)
        {
            var (key, child) = ($"{number}", Children.Find(one => Owns(one, number)));
            if (_model.TryGetValue(key, out var value))
                Real.Put(child, key, value);
            else
                Real.Delete(child, key);
        }

        Note();
    }

    private void Change(Func<ArchivedShard, ArchivedShard> change, IEnumerable<ArchivedShard>? added = null)
    {
        _map = [.. _map.Select(change), .. added ?? []];
        Infos.Add(Real.Describe(++_infos, History));
    }
}
