using System.Buffers;
using System.Security.Cryptography;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;

namespace Cluster.Sqlite.Stores;

/// <summary>
/// Reads ranges of a binary age file. Its chunks have a fixed size, and each is authenticated together with its number and whether it is
/// the last. So a read needs only the chunks that it touches, and a read of the end proves <see cref="Length"/>.
/// </summary>
internal sealed class EncryptedReplicaFile : ReplicaFile
{
    private readonly IReplicaFile _stored;
    private readonly ChaCha20Poly1305 _cipher;
    private readonly long _headerBytes;
    private readonly long _chunks;

    /// <summary>Blocks. On success it owns <paramref name="stored"/>.</summary>
    public EncryptedReplicaFile(IReplicaFile stored, IReadOnlyList<AgeIdentity> identities, CancellationToken cancellation)
    {
        var block = new byte[RemoteReplicaFile.HeadBytes];
        long position = 0;
        _cipher = AgeReader.ReadHeader(NextByte, identities);
        (_stored, _headerBytes) = (stored, position);
        _chunks = (stored.Length - position + AgePayload.SealedBytes - 1) / AgePayload.SealedBytes;
        Length = stored.Length - position - (_chunks * X25519Wrap.TagBytes);
        if (_chunks == 0 || Length < 0 || (_chunks > 1 && Length <= (_chunks - 1) * AgePayload.ChunkBytes))
        {
            _cipher.Dispose();
            throw new AgeException(AgeProblem.Payload, "the content ends before its last chunk");
        }

        int NextByte()
        {
            if (position == stored.Length)
                return -1;
            if (position % block.Length == 0)
                stored.Read(position, block.AsSpan(0, (int)Math.Min(block.Length, stored.Length - position)), cancellation);
            return block[position++ % block.Length];
        }
    }

    public override long Length { get; }

    public override long FetchedBytes => _stored.FetchedBytes;

    public override void Dispose()
    {
        lock (_cipher) _cipher.Dispose();
        _stored.Dispose();
    }

    protected override void Fill(long offset, Span<byte> buffer, CancellationToken cancellation)
    {
        var (number, skipped) = Math.DivRem(offset, AgePayload.ChunkBytes);
        var last = (offset + buffer.Length - 1) / AgePayload.ChunkBytes;
        var sealedBytes = checked((int)(StartOf(last + 1) - StartOf(number)));
        using var memory = MemoryPool<byte>.Shared.Rent(sealedBytes);
        var chunks = memory.Memory.Span[..sealedBytes];
        _stored.Read(StartOf(number), chunks, cancellation);
        for (; number <= last; number++, skipped = 0)
        {
            var chunk = chunks[..Math.Min(chunks.Length, AgePayload.SealedBytes)];
            lock (_cipher)
            {
                if (!AgePayload.TryOpen(_cipher, number, number == _chunks - 1, chunk, chunk))
                    throw new AgeException(AgeProblem.Payload, $"cannot decrypt chunk {number}: the file was modified or truncated");
            }

            var count = (int)Math.Min(buffer.Length, AgePayload.ChunkBytes - skipped);
            chunk.Slice((int)skipped, count).CopyTo(buffer);
            CryptographicOperations.ZeroMemory(chunk);
            buffer = buffer[count..];
            chunks = chunks[chunk.Length..];
        }
    }

    private long StartOf(long chunk) => Math.Min(_stored.Length, _headerBytes + (chunk * AgePayload.SealedBytes));
}
