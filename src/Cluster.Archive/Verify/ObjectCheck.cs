using System.Collections.Concurrent;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Snapshots;

namespace Cluster.Archive.Verify;

/// <summary>Checks the hashes and content of an object's files against its side object, in one pass and constant memory.</summary>
internal sealed class ObjectCheck(IObjectStore store, ArchiveRoot root, ArchiveVerifyOptions options)
{
    private readonly ConcurrentDictionary<string, string> _hashes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<ArchiveFile, Lazy<Task<Outcome>>> _sharedParts = [];
    private long _bytes;
    private int _hashesOnly;

    public long Bytes => Volatile.Read(ref _bytes);

    public int HashesOnly => Volatile.Read(ref _hashesOnly);

    /// <summary>The actual hash of a modified file.</summary>
    public string? HashOf(string name) => _hashes.GetValueOrDefault(name);

    public async Task<List<ArchiveFinding>> RunAsync(ArchiveObject value, CancellationToken cancellation)
    {
        var findings = new List<ArchiveFinding>();
        var decode = options.Decode && (!value.Encoding.HasFlag(ArchiveEncoding.Age) || options.Identities.Count > 0);
        if (!decode && value.Files.Count > 0)
            Interlocked.Increment(ref _hashesOnly);
        long plain = 0;
        string? locked = null;
        for (var i = 0; i < value.Files.Count; i++)
        {
            var index = i;
            var file = value.Files[i];
            try
            {
                var read = new Lazy<Task<Outcome>>(() =>
                    ReadAsync(value, file, decode ? stream => Content(value, index, stream) : null, cancellation));

                // The first part has the manifest, which is compared with this side object.
                var (hash, bytes, flaw, isLocked) =
                    await (value.IsLayered && i > 0 ? _sharedParts.GetOrAdd(file, read) : read).Value.ConfigureAwait(false);
                if (hash != file.Sha256)
                    findings.Add(new(ArchiveFindingKind.Changed, file.Name, $"its SHA-256 is {hash}, expected {file.Sha256}"));
                else if (isLocked)
                    locked = file.Name;
                else if (flaw is not null)
                    findings.Add(new(ArchiveFindingKind.Contradicted, file.Name, flaw));
                plain += bytes;
            }
            catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.NotFound)
            {
                findings.Add(new(ArchiveFindingKind.Missing, file.Name, $"it is missing, although {value.SideName} refers to it"));
            }
            catch (ArchiveException error)
            {
                findings.Add(new(ArchiveFindingKind.Changed, file.Name, error.Reason));
            }
        }

        if (locked is not null)
        {
            Interlocked.Increment(ref _hashesOnly);
            return findings.Count > 0 ? findings : [new(ArchiveFindingKind.Locked, locked,
                "no identity can decrypt it: its hash is correct, but its content was not checked")];
        }

        if (decode && findings.Count == 0 && value.Files.Count > 0 && plain != value.PlainBytes)
            findings.Add(new(ArchiveFindingKind.Contradicted, value.Name, $"it decodes to {plain} bytes, expected {value.PlainBytes}"));
        return findings;
    }

    /// <summary>
    /// Checks the content while streaming it. A hash mismatch takes precedence, because it makes the content check meaningless.
    /// </summary>
    private Task<Outcome> ReadAsync(
        ArchiveObject value, ArchiveFile file, Func<Stream, (long Plain, string? Flaw)>? content, CancellationToken cancellation) =>
        options.Retries.RunAsync(async _ =>
        {
            var download = await InlineContent.OpenAsync(store, root.Path, file, options.Retries, cancellation).ConfigureAwait(false);
            await using (download.ConfigureAwait(false))
                return await Task.Run(() => Read(value, file, download.Content, content, cancellation), cancellation).ConfigureAwait(false);
        }, cancellation);

    private Outcome Read(
        ArchiveObject value, ArchiveFile file, Stream stored, Func<Stream, (long Plain, string? Flaw)>? content,
        CancellationToken cancellation)
    {
        using var hashed = new HashingStream(stored);
        var (plain, flaw, isLocked) = (0L, (string?)null, false);
        if (content is not null)
        {
            try
            {
                using var decoded = ArchiveContent.Decode(hashed, value.Encoding, options.Identities);
                (plain, flaw) = content(decoded.Plain);
            }
            catch (StorageException error) when (error is not ObjectStoreException)
            {
                flaw = error.Message;
                isLocked = error is AgeException { Problem: AgeProblem.NoMatch };
            }
        }

        // Read any remaining bytes, because the hash covers the whole file.
        var rest = new byte[64 << 10];
        while (hashed.Read(rest) > 0)
            cancellation.ThrowIfCancellationRequested();
        Interlocked.Add(ref _bytes, hashed.Bytes);
        var hash = hashed.Hash();
        _hashes[file.Name] = hash;
        return new(hash, plain, flaw, isLocked);
    }

    private static (long Plain, string? Flaw) Content(ArchiveObject value, int file, Stream plain)
    {
        if (value.Kind == ArchiveObjectKind.Snapshot)
            return SnapshotPart(value, file, plain);
        long read = 0;
        foreach (var range in value.Ranges)
        {
            var found = RangeScan.Read(
                plain, range.Bytes, range.Last, value.ClusterId, range.Offset, value.Name, range.Marks.Select(static mark => mark.Lsn));
            if (!RangeScan.IsSame(found, range))
                return (read, $"its records of {ArchiveNames.Shard(range.Shard)} do not match its side object");
            read += range.Bytes;
        }

        return plain.ReadByte() < 0 ? (read, null) : (read, "it has trailing bytes after its last record");
    }

    /// <summary>Checks the manifest at the start of the first part. The snapshot's files are verified during a restore.</summary>
    private static (long Plain, string? Flaw) SnapshotPart(ArchiveObject value, int file, Stream plain)
    {
        string? flaw = null;
        long read = 0;
        if (file == 0)
        {
            var prefix = new byte[SnapshotManifestCodec.PrefixBytes];
            read = plain.ReadAtLeast(prefix, prefix.Length, throwOnEndOfStream: false);
            var length = read == prefix.Length ? SnapshotManifestCodec.LengthOf(prefix) : 0;
            var bytes = new byte[Math.Max(length, prefix.Length)];
            prefix.CopyTo(bytes, 0);
            read += plain.ReadAtLeast(bytes.AsSpan(prefix.Length), bytes.Length - prefix.Length, throwOnEndOfStream: false);
            var manifest = SnapshotManifest.Decode(bytes, value.Name);
            var range = value.Ranges[0];
            if (manifest.ClusterId != value.ClusterId || manifest.Shard != range.Shard || manifest.Last != range.Last
                || manifest.Digest != range.Marks[0].Digest || bytes.Length + manifest.FileBytes != value.PlainBytes)
                flaw = "its manifest does not match its side object";
        }

        var buffer = new byte[64 << 10];
        for (int count; (count = plain.Read(buffer)) > 0;)
            read += count;
        return (read, flaw);
    }

    private readonly record struct Outcome(string Hash, long Plain, string? Flaw, bool IsLocked);
}
