using Cluster.ObjectStores;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;

namespace Cluster.Sqlite.Stores;

/// <summary>The age keys of a replica. Each file is encrypted as a whole and keeps its name.</summary>
internal sealed class ReplicaKeys
{
    private readonly AgeRecipient[] _recipients;
    private readonly AgeIdentity[] _identities;

    /// <summary>Each text is one key or the content of a key file.</summary>
    public ReplicaKeys(IReadOnlyList<string> recipients, IReadOnlyList<string> identities)
    {
        _identities = Parse(identities, AgeKeyFile.ParseIdentities, "identity", "AGE-SECRET-KEY-1");
        _recipients = Parse(recipients, AgeKeyFile.ParseRecipients, "recipient", "age1");
        AgeRecipient.CheckTogether(_recipients);
        if (_recipients.Length == 0)
            _recipients = [.. _identities.Select(identity => identity.Recipient)];
        if (_identities.Length > 0 && !_identities.Any(identity => _recipients.Contains(identity.Recipient)))
            throw new AgeException(AgeProblem.NoMatch, "no identity matches a recipient, so the replica could not be read back");
    }

    public static ReplicaKeys None { get; } = new([], []);

    public bool Encrypts => _recipients.Length > 0;

    public bool CanRead => !Encrypts || _identities.Length > 0;

    public string? Fingerprint => Encrypts ? AgeRecipient.Fingerprint(_recipients) : null;

    private AgeIdentity[] Identities => _identities.Length > 0
        ? _identities
        : throw new AgeException(AgeProblem.NoMatch, "the replica is encrypted, and no identity is configured");

    public static bool IsEncrypted(Stream stored) => new PeekedStream(stored).IsEncrypted;

    /// <summary>Identities of both kinds can read together, but their recipients cannot stand in for named ones.</summary>
    public void CheckForWriting() => AgeRecipient.CheckTogether(_recipients);

    public void Encrypt(Stream target, Action<Stream> write)
    {
        using var writer = Encrypts ? new AgeWriter(target, _recipients) : null;
        write(writer ?? target);
        writer?.Finish();
    }

    /// <summary>Takes ownership of the stream. A file that is not encrypted is passed through.</summary>
    public Stream Decrypt(Stream stored)
    {
        try
        {
            var peeked = new PeekedStream(stored);
            if (!peeked.IsEncrypted)
                return new OwningStream(peeked, stored);
            return new OwningStream(AgeReader.Open(peeked.IsArmored ? new AgeArmorReader(peeked) : peeked, Identities), stored);
        }
        catch
        {
            stored.Dispose();
            throw;
        }
    }

    /// <summary>Takes ownership of the file. Null for the text form of age, in which chunks have no fixed offsets.</summary>
    public IReplicaFile? TryDecrypt(IReplicaFile stored, CancellationToken cancellation)
    {
        IReplicaFile? content = null;
        try
        {
            var magic = new byte[Math.Min(stored.Length, 4)];
            stored.Read(0, magic, cancellation);
            using var peeked = new PeekedStream(new MemoryStream(magic));
            if (!peeked.IsArmored)
                content = peeked.IsEncrypted ? new EncryptedReplicaFile(stored, Identities, cancellation) : stored;
            return content;
        }
        finally
        {
            if (content is null) stored.Dispose();
        }
    }

    private static T[] Parse<T>(IReadOnlyList<string> texts, Func<string, IReadOnlyList<T>> parse, string kind, string prefix)
    {
        try
        {
            return [.. texts.SelectMany(text => parse(text.TrimStart('\uFEFF')))];
        }
        catch (AgeException)
        {
            throw new AgeException(AgeProblem.Key, $"invalid {kind}: expected the text of an X25519 key, which starts with {prefix}, "
                + "or of a post-quantum key");
        }
    }

    private sealed class PeekedStream : ForwardStream
    {
        private readonly Stream _source;
        private ReadOnlyMemory<byte> _peeked;

        public PeekedStream(Stream source)
        {
            var magic = new byte[4];
            _source = source;
            _peeked = magic.AsMemory(0, source.ReadAtLeast(magic, magic.Length, throwOnEndOfStream: false));
            IsArmored = "----"u8.SequenceEqual(magic);
            IsEncrypted = IsArmored || "age-"u8.SequenceEqual(magic);
        }

        public bool IsArmored { get; }

        public bool IsEncrypted { get; }

        public override bool CanRead => true;

        public override int Read(Span<byte> buffer)
        {
            if (_peeked.IsEmpty)
                return _source.Read(buffer);
            var count = Math.Min(buffer.Length, _peeked.Length);
            _peeked.Span[..count].CopyTo(buffer);
            _peeked = _peeked[count..];
            return count;
        }
    }

    private sealed class OwningStream(Stream content, Stream stored) : ForwardStream
    {
        public override bool CanRead => true;

        public override int Read(Span<byte> buffer) => content.Read(buffer);

        protected override void Dispose(bool disposing)
        {
            content.Dispose();
            stored.Dispose();
            base.Dispose(disposing);
        }
    }
}
