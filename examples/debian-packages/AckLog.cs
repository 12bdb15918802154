namespace DebianPackages;

/// <summary>A file with one acknowledged key per line, so that the keys can be verified even if the loader dies.</summary>
public sealed class AckLog : IDisposable
{
    private readonly FileStream _file;
    private readonly Lock _lock = new();

    public AckLog(string path) => _file = new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.Read, 1 << 16);

    public int Count { get; private set; }

    public void Add(byte[] key)
    {
        lock (_lock)
        {
            _file.Write(key);
            _file.WriteByte((byte)'\n');
            Count++;
        }
    }

    public static HashSet<string> Read(string path) => new(File.ReadLines(path), StringComparer.Ordinal);

    public void Dispose() => _file.Dispose();
}
