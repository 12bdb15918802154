using Cluster.Storage;

namespace Cluster.Platform.Files;

/// <summary>
/// The file system operations that Storage uses. Every error is a <see cref="StorageFailedException"/>. Production uses
/// that of the platform; tests use a layer that loses, tears and reorders unsynced writes.
/// </summary>
internal interface IFileLayer
{
    /// <summary>Opens an existing file, or creates an empty one. A created file's name is durable after <see cref="SyncFolder"/>.</summary>
    IDataFile Open(string path, FileOpening opening);

    /// <summary>Returns false only if the file definitely does not exist. Throws if that cannot be determined.</summary>
    bool FileExists(string path);

    bool FolderExists(string path);

    /// <summary>Creates a folder unless it exists. Its parent must exist.</summary>
    void CreateFolder(string path);

    /// <summary>In bytes; the file must exist.</summary>
    long FileLength(string path)
    {
        using var file = Open(path, FileOpening.Read);
        return file.Length;
    }

    /// <summary>File names, without the path, in no order. Folders are not listed.</summary>
    IReadOnlyList<string> ListFiles(string folder);

    /// <summary>Replaces the target if it exists; atomic, durable after <see cref="SyncFolder"/>. Works for folders too.</summary>
    void Rename(string from, string to);

    /// <summary>Does nothing if the file is missing.</summary>
    void Delete(string path);

    /// <summary>Deletes a folder and its files. Does nothing if it is missing.</summary>
    void DeleteFolder(string path);

    /// <summary>Makes names created, renamed or deleted in this folder durable.</summary>
    void SyncFolder(string folder);

    /// <summary>Bytes that an unprivileged writer may still write on that file system.</summary>
    long FreeBytes(string folder);
}

internal enum FileOpening
{
    /// <summary>Must exist.</summary>
    Read,

    /// <summary>Must exist; read and write.</summary>
    Write,

    /// <summary>Must not exist; read and write.</summary>
    Create,

    /// <summary>Created if missing, emptied if not; read and write.</summary>
    Replace,
}
