using System.Runtime.InteropServices;

namespace Cluster.Storage;

public enum StorageFailure
{
    /// <summary>The device or the kernel reported an error; what was not synced before may be lost.</summary>
    Io,

    /// <summary>No space, or quota exceeded.</summary>
    NoSpace,

    /// <summary>The file system is read-only, or this process may not write there.</summary>
    NotWritable,

    /// <summary>A write made no progress and gave no reason.</summary>
    ShortWrite,

    /// <summary>The process or the system has no file descriptor left.</summary>
    TooManyFiles,

    /// <summary>The file or folder does not exist. Open handles may still refer to the unlinked file.</summary>
    Missing,

    /// <summary>The path is too long or contains a symbolic link loop.</summary>
    BadPath,

    /// <summary>An earlier failure poisoned the shard; it stays so until it is reopened.</summary>
    Poisoned,

    /// <summary>The memory for unflushed records is exhausted because the disk cannot keep up.</summary>
    Overloaded,

    /// <summary>The log was closed.</summary>
    Closed,
}

/// <summary>A storage operation failed. Nothing that was in flight may be assumed durable.</summary>
public sealed class StorageFailedException : StorageException
{
    /// <summary>The <see cref="Operation"/> of a failed file sync; the next constant is that of a folder sync.</summary>
    public const string SyncOperation = "sync";
    public const string SyncFolderOperation = "sync folder";

    public StorageFailedException(StorageFailure failure, string operation, string path, int errno = 0, Exception? inner = null)
        : base(Describe(failure, operation, path, errno, inner), inner)
    {
        Failure = failure;
        Operation = operation;
        Path = path;
        Errno = errno;
    }

    public StorageFailure Failure { get; }

    public string Operation { get; }

    public string Path { get; }

    /// <summary>The system's error number, 0 if there is none.</summary>
    public int Errno { get; }

    /// <summary>
    /// The cause is transient (full disk, quota, read-only file system, no descriptors), so the operation may be retried. Never true for a
    /// failed sync, which may have discarded earlier writes.
    /// </summary>
    public bool IsTransient => Failure is StorageFailure.NoSpace or StorageFailure.NotWritable or StorageFailure.TooManyFiles
        && Operation is not (SyncOperation or SyncFolderOperation);

    private static string Describe(StorageFailure failure, string operation, string path, int errno, Exception? inner)
    {
        var cause = failure switch
        {
            StorageFailure.NoSpace => "no space left",
            StorageFailure.NotWritable => "not writable",
            StorageFailure.ShortWrite => "short write",
            StorageFailure.TooManyFiles => "too many open files",
            StorageFailure.Missing => "it does not exist",
            StorageFailure.BadPath => "invalid path",
            StorageFailure.Poisoned => "disabled by an earlier failure until it is reopened",
            StorageFailure.Overloaded => "the disk cannot keep up",
            StorageFailure.Closed => "closed",
            _ => "input/output error",
        };
        var number = errno == 0 ? "" : $" (errno {errno}, {Marshal.GetPInvokeErrorMessage(errno)})";
        return inner is null ? $"{operation} {path}: {cause}{number}" : $"{operation} {path}: {cause}{number}: {inner.Message}";
    }
}
