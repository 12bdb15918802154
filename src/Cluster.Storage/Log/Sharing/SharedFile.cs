using Cluster.Storage.Log.Writing;

namespace Cluster.Storage.Log.Sharing;

/// <summary>A file of the shared WAL while a lane fills it. It is used again and again, so that its syncs allocate no blocks.</summary>
internal sealed class SharedFile(StorageEnvironment environment, string path, SharedMarker marker) : IDisposable
{
    /// <summary>More than any file has. It bounds what a reader allocates.</summary>
    public const int BytesMax = 16 << 20;

    private IDataFile? _file;
    private ulong _id;
    private long _length;

    public string Path => path;

    /// <summary>Where the next round begins.</summary>
    public int End { get; private set; }

    /// <summary>It is never written again.</summary>
    public bool HasFailed { get; set; }

    /// <summary>Creates the file, or voids its rounds with a new id. Unless that is synced, a torn round looks like damage.</summary>
    public void Begin()
    {
        var isNew = _length == 0;
        _file = environment.Files.Open(path, isNew ? FileOpening.Create : FileOpening.Write);
        _id = environment.RandomId();
        Span<byte> header = stackalloc byte[SharedFormat.HeaderBytes];
        SharedFormat.WriteHeader(header, _id);
        _file.Write(0, header);
        environment.CrashPoints.Reached(isNew ? "shared.created" : "shared.reused");
        _file.Sync();
        if (isNew)
        {
            environment.Files.SyncFolder(System.IO.Path.GetDirectoryName(path)!);
            environment.CrashPoints.Reached("shared.naming");
            marker.Set(environment, path, isNamed: true);
        }

        End = header.Length;
        _length = Math.Max(_length, End);
        environment.CrashPoints.Reached("shared.begun");
    }

    /// <summary>Writes and syncs a round whose entries are in place.</summary>
    public void Append(Span<byte> round, int fileBytes)
    {
        SharedFormat.SealRound(round, _id, End);
        var end = End + round.Length;
        _file!.Write(End, round);
        if (end > _length)
        {
            var zeros = SegmentWriter.Zeros[..Math.Clamp(fileBytes - end, 0, SegmentWriter.Zeros.Length)];
            _file.Write(end, zeros);
            _length = end + zeros.Length;
        }

        environment.CrashPoints.Reached("shared.written");
        _file.Sync();
        End = end;
        environment.CrashPoints.Reached("shared.synced");
    }

    /// <summary>Appends an empty round, which proves that the one before it was synced.</summary>
    public void Finish()
    {
        Append(stackalloc byte[SharedFormat.RoundHeaderBytes], fileBytes: 0);
        environment.CrashPoints.Reached("shared.finished");
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }
}
