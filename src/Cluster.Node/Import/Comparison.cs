using Cluster.Commands.Execution;
using Cluster.Storage.Keys.Expiry;

namespace Cluster.Node.Import;

/// <summary>`cluster import --verify`: compares the keys of a snapshot with the cluster's, and then looks for others there.</summary>
internal sealed class Comparison : IDisposable
{
    private const int BatchKeys = 1024, ShownMax = 20;

    /// <summary>What expires this soon could be gone on one side only.</summary>
    private const long SoonMillis = 60_000;

    private readonly ClusterReader _reader;
    private readonly ImportOptions _options;
    private readonly long _clockOffset;
    private readonly HashSet<(ulong, ulong)> _seen = [];
    private readonly HashSet<int> _databases = [];
    private readonly HashSet<string> _libraries = [];
    private readonly List<Summary> _expected = [];
    private long _horizon, _compared, _expiring, _differences;

    public Comparison(TargetCluster cluster, ImportOptions options)
    {
        (_reader, _options) = (new ClusterReader(cluster), options);
        _clockOffset = 1000 * _reader.Call(0, "TIME")[0].Number - Environment.TickCount64;
        _horizon = Now + SoonMillis;
        Source = new Summaries(this, Expect);
    }

    private sealed record Summary(int Database, byte[] Name, KeyType Type, long ExpiresAt, ValueDigest Digest);

    /// <summary>Takes the snapshots.</summary>
    public KeySink Source { get; }

    /// <summary>See <see cref="SourceNode.SendsRelativeTimes"/>.</summary>
    public bool AllowsLaterExpiry { get; set; }

    private long Now => _clockOffset + Environment.TickCount64;

    /// <summary>Returns whether both sides are equal.</summary>
    public bool Complete(bool knowsLibraries)
    {
        CompareExpected();
        var extra = new Summaries(this, key =>
        {
            if (!ExpiresSoon(key)) Report(key, "is only in the cluster");
        });
        foreach (int database in Enumerable.Range(0, _options.Map.Count))
        {
            if (!_options.Map.IsIdentity && !_options.Map.IsChosen(database) && !_databases.Contains(database)) continue;
            foreach (var names in _reader.Scan(database))
            {
                names.RemoveAll(name => !_options.Map.Selection.Matches(name) || !_seen.Add(ValueDigest.OfName(database, name)));
                _reader.Read(database, names, extra);
            }
        }

        if (_libraries.Count > 0 || (knowsLibraries && _options.Map.IsIdentity && _options.Map.Selection.IsAll))
            _libraries.SymmetricExceptWith(_reader.Libraries().Select(Convert.ToHexString));
        foreach (string source in _libraries)
            Report($"only one side has the library {ImportException.Quote(Convert.FromHexString(source))}");
        _options.Log.Say($"compared {_compared} keys: {(_differences == 0 ? "no" : _differences)} differences"
            + (_expiring > 0 ? $"; {_expiring} more have expired, or will within a minute" : ""));
        return _differences == 0;
    }

    public void Dispose() => _reader.Dispose();

    private bool ExpiresSoon(Summary key) => key.Digest.IsEmpty || (key.ExpiresAt != 0 && key.ExpiresAt < Now + SoonMillis);

    private void Expect(Summary key)
    {
        _seen.Add(ValueDigest.OfName(key.Database, key.Name));
        _databases.Add(key.Database);
        _expected.Add(key);
        if (_expected.Count == BatchKeys || _horizon - Now < SoonMillis * 9 / 10) CompareExpected();
    }

    private void CompareExpected()
    {
        Dictionary<(ulong, ulong), Summary> actual = [];
        var sink = new Summaries(this, key => actual[ValueDigest.OfName(key.Database, key.Name)] = key);
        foreach (var keys in _expected.GroupBy(key => key.Database)) _reader.Read(keys.Key, keys.Select(key => key.Name), sink);
        foreach (var key in _expected)
        {
            if (!actual.TryGetValue(ValueDigest.OfName(key.Database, key.Name), out var here) && ExpiresSoon(key))
            {
                _expiring++;
                continue;
            }

            _compared++;
            if (here is null) Report(key, "is missing in the cluster");
            else if (here.Type != key.Type) Report(key, $"has the type {KeyTags.NameOf(here.Type)} in the cluster");
            else if (here.Digest.Sum != key.Digest.Sum) Report(key, "has other content");
            else if (here.ExpiresAt != key.ExpiresAt && !(AllowsLaterExpiry && key.ExpiresAt != 0 && here.ExpiresAt > key.ExpiresAt - 1000))
                Report(key, "has another expiry time");
        }

        _expected.Clear();
        _horizon = Now + SoonMillis;
        _options.Log.Show($"compared {_compared} keys");
    }

    private void Report(Summary key, string difference) =>
        Report($"database {key.Database}: {ImportException.Quote(key.Name)} {difference}");

    private void Report(string difference)
    {
        if (++_differences <= ShownMax) _options.Log.Say(difference);
    }

    private sealed class Summaries(Comparison comparison, Action<Summary> add) : KeySink
    {
        private ValueDigest _digest = null!;

        public override IValueSink Begin(scoped in KeyHeader key) => _digest = new ValueDigest(key.Type, comparison._horizon);

        public override void End(scoped in KeyHeader key) =>
            add(new Summary(key.Database, key.Name.ToArray(), key.Type, Math.Min(key.ExpiresAt, HeldExpiry.ExactBelow / 1000), _digest));

        public override void AddLibrary(byte[] source) => comparison._libraries.Add(Convert.ToHexString(source));
    }
}
