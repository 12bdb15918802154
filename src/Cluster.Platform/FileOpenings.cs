namespace Cluster.Platform;

/// <summary>A <see cref="FileOpening"/> in .NET's terms.</summary>
internal static class FileOpenings
{
    public static FileMode Mode(this FileOpening opening) =>
        opening switch { FileOpening.Create => FileMode.CreateNew, FileOpening.Replace => FileMode.Create, _ => FileMode.Open };

    public static FileAccess Access(this FileOpening opening) => opening == FileOpening.Read ? FileAccess.Read : FileAccess.ReadWrite;
}
