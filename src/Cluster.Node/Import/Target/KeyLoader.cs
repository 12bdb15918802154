using Cluster.Commands.Execution;
using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>
/// Turns keys into steps. A large collection is built under a temporary name and then renamed, so it appears whole or not at all.
/// Invariant: between two cuts, every key with a temporary name has an expiry time. So an import that is killed leaves none for good.
/// </summary>
internal sealed class KeyLoader : KeySink
{
    /// <summary>Each part renews it. The next step on a key that has expired fails.</summary>
    private const long TemporaryMillis = 3_600_000;

    private readonly Lane _lane;
    private readonly StepOptions _options, _holds;
    private readonly ValueEncoder _value;
    private BatchWriter<SourcePosition> _shard = null!;
    private byte[]? _temporary;
    private int _database;

    /// <param name="options">With <see cref="StepOptions.HoldsExpiry"/> commands will follow, so the databases must be owned.</param>
    public KeyLoader(Lane lane, StepOptions options) =>
        (_lane, _options, _holds, _value) = (lane, options, options & StepOptions.HoldsExpiry, new ValueEncoder(keys: null, AddPart));

    /// <summary>Those that the cluster had already are included.</summary>
    public long Keys { get; private set; }

    /// <summary>The keys that it is given have temporary names themselves.</summary>
    public bool MakesTemporaryKeys { get; init; }

    public long Expired { get; private set; }

    public long KeptLibraries { get; private set; }

    public override void AddString(scoped in KeyHeader key, scoped ReadOnlySpan<byte> value)
    {
        if (!TryBegin(key)) return;
        _shard.Expect(key.Name.Length + value.Length);
        var step = _shard.Begin(new ImportStep(_options, _database, key.ExpiresAt == 0 ? 3 : 5));
        step.Bulk("SET"u8);
        step.Bulk(key.Name);
        step.Bulk(value);
        if (key.ExpiresAt != 0)
        {
            step.Bulk("PXAT"u8);
            step.Bulk(key.ExpiresAt);
        }

        step.Flush();
        Cut(key.Name, MakesTemporaryKeys);
        Keys++;
    }

    public override IValueSink Begin(scoped in KeyHeader key)
    {
        if (!TryBegin(key)) return Nowhere;
        _value.Begin(key.HasStreamOptions ? DumpType.StreamWithReleases : DumpTypes.For(key.Type, key.HasFieldTimes));
        return _value;
    }

    public override void End(scoped in KeyHeader key)
    {
        // Some releases have stored empty collections, which Redis does not load either.
        if (HasExpired(key) || (_value.Elements == 0 && key.Type != KeyType.Stream)) return;
        Keys++;
        if (_temporary is null)
        {
            Restore(_options, key.Name, key.ExpiresAt, _value.EndPayload(), "REPLACE"u8);
            Cut(key.Name, MakesTemporaryKeys);
            return;
        }

        AddPart(_value.EndPayload());
        // This fails if the key has expired or was evicted since its last part.
        _shard.Add(_holds, _database, "RENAME", _temporary, _temporary);
        if (key.HasFieldTimes) _shard.Add(_holds, _database, "HDEL", _temporary, _lane.Claim.Token);
        if (!MakesTemporaryKeys && key.ExpiresAt == 0) _shard.Add(_holds, _database, "PERSIST", _temporary);
        else if (!MakesTemporaryKeys) _shard.Add(_holds, _database, "PEXPIREAT", _temporary, key.ExpiresAt);
        _shard.Add(_options | StepOptions.Publishes, _database, "RENAME", _temporary, key.Name.ToArray());
        Abandon();
    }

    public override void Abandon()
    {
        if (_temporary is null) return;
        _shard.Add(_holds, _database, "DEL", _temporary);
        _shard.Cut();
        _temporary = null;
    }

    public override void AddLibrary(byte[] source)
    {
        if (_holds != 0) _lane.Claim.Own(ImportClaim.Functions);
        if (_options != StepOptions.KeepsExisting) _lane.Claim.TryChangeFunctions(harmless: null, "LOAD", "REPLACE", source);
        else if (!_lane.Claim.TryChangeFunctions(FixedWording.IsExistingLibrary, "LOAD", source)) KeptLibraries++;
    }

    private bool HasExpired(scoped in KeyHeader key) =>
        _holds == 0 && key.ExpiresAt != 0 && key.ExpiresAt < _lane.Claim.Cluster.StartMillis;

    private bool TryBegin(scoped in KeyHeader key)
    {
        if (_holds != 0) _lane.Claim.Own(key.Database);
        (_shard, _database) = (_lane.ShardOf(key.Database, key.Name), key.Database);
        if (HasExpired(key)) Expired++;
        return !HasExpired(key);
    }

    private void AddPart(ReadOnlySpan<byte> payload)
    {
        bool exists = _temporary is not null;
        _temporary ??= _lane.TemporaryNameIn(_shard, 0);
        if (!exists && _value.Type.HasFieldTimes())
        {
            // A field without a time keeps the key, even if all fields of the first parts expire.
            _shard.Add(_holds, _database, "DEL", _temporary);
            _shard.Add(_holds, _database, "HSET", _temporary, _lane.Claim.Token, "");
            exists = true;
        }

        Restore(_holds, _temporary, expiresAt: 0, payload, exists ? "APPEND"u8 : "REPLACE"u8);
        Cut(_temporary, isTemporary: true);
    }

    private void Cut(scoped ReadOnlySpan<byte> name, bool isTemporary)
    {
        if (isTemporary) _shard.Add(StepOptions.None, _database, "PEXPIRE", name.ToArray(), TemporaryMillis);
        _shard.Cut();
    }

    private void Restore(StepOptions options, ReadOnlySpan<byte> name, long expiresAt, ReadOnlySpan<byte> payload, ReadOnlySpan<byte> mode)
    {
        _shard.Expect(name.Length + payload.Length);
        var step = _shard.Begin(new ImportStep(options, _database, 6), 1 + _value.Elements);
        step.Bulk("RESTORE"u8);
        step.Bulk(name);
        step.Bulk(expiresAt);
        step.Bulk(payload);
        step.Bulk(mode);
        step.Bulk("ABSTTL"u8);
        step.Flush();
    }
}
