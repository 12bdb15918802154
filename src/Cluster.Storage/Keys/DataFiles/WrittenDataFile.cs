using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>What is known of a complete data file, from writing it or from reading its frame.</summary>
internal sealed record WrittenDataFile(DataFileInfo Info, long ValueBytes, long Tombstones, ExtentTable Extents)
{
    /// <summary>Takes over the file.</summary>
    public DataFile Attach(IDataFile file, uint number, ShardLogOptions log) =>
        new(Info, ValueBytes, Tombstones, new CheckedFile(number, segmentId: 0, Extents, log.Damage)
        {
            File = file,
            Path = file.Path,
            StoredSums = section => SumsFile.Find(log.Environment.Files, file.Path, section),
        });
}
