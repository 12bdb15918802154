using Akka.Configuration;
using Cluster.Storage.Log;

namespace Cluster.Persistence;

/// <summary>A plugin's settings (cluster.persistence in hocon/reference.conf).</summary>
internal sealed record PluginSettings
{
    public required string Folder { get; init; }

    public required FsyncMode Fsync { get; init; }

    public required long SegmentBytes { get; init; }

    public required long WriteBytesMax { get; init; }

    /// <exception cref="ConfigurationException">A setting is invalid. The message names its key.</exception>
    public static PluginSettings Read(Config config)
    {
        string folder = config.GetString("folder", "");
        if (folder.Length == 0) throw new ConfigurationException(
            "The persistence plugin's 'folder' is not set. Set it to the folder for the log.");
        return new PluginSettings
        {
            Folder = Path.GetFullPath(folder),
            Fsync = config.GetString("fsync", "always") switch
            {
                "always" => FsyncMode.Always,
                "interval" => FsyncMode.Interval,
                "os" => FsyncMode.Os,
                var other => throw new ConfigurationException(
                    $"The persistence plugin's 'fsync' is '{other}'; it must be always, interval or os."),
            },
            SegmentBytes = Size(config, "segment-bytes", 64L << 20, 64L << 10, 1L << 30),
            // A record takes a few bytes more than what is written.
            WriteBytesMax = Size(config, "write-bytes-max", 64L << 20, 1, RecordFormat.RecordBytesMax - 1024),
        };
    }

    private static long Size(Config config, string key, long otherwise, long least, long most)
    {
        long value = config.GetByteSize(key, otherwise) ?? otherwise;
        return value >= least && value <= most
            ? value
            : throw new ConfigurationException($"The persistence plugin's '{key}' is {value}; it must be {least} to {most} bytes.");
    }
}
