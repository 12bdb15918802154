using Cluster.Storage.Keys.DataFiles;

namespace Cluster.Storage.Keys.Merge;

/// <summary>The file numbers that a merge replaces.</summary>
internal sealed class MergeSources(uint lastSegment, uint[] dataFiles)
{
    /// <summary>The segments are a prefix of the log with ascending numbers. The last number is 0 if there are none.</summary>
    public bool Holds(uint file) => (file & DataFile.NumberFlag) == 0 ? file <= lastSegment : Array.IndexOf(dataFiles, file) >= 0;
}
