using System.Runtime.InteropServices;

namespace Cluster.Storage.Archive.Stores;

/// <summary>Creates a hard link, which fails atomically if the name exists.</summary>
internal static partial class FolderLink
{
    public const int EEXIST = 17;

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Link(string from, string to);
}
