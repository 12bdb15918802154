using System.Text;
using Cluster.Platform;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Files;
using Cluster.Storage.State;

namespace Cluster.Server.Control.Keys;

/// <summary>A key as text, and the name by which the stored state knows it.</summary>
internal sealed record NewKey(string Id, string Text)
{
    public override string ToString() => Id;
}

/// <summary>Where a node has the keys of one kind, and how it puts them into force. Its methods block.</summary>
internal abstract class KeyFiles
{
    /// <summary>Why this node cannot rotate them, or null.</summary>
    public abstract string? Obstacle { get; }

    /// <summary>The data folder has such a key, so that of a forgotten node had it too.</summary>
    public virtual bool AreInFolder => Obstacle is null;

    /// <summary>Makes a key, or checks the one that the operator has given. It changes no file.</summary>
    /// <exception cref="RequestRefusedException">That one would not work.</exception>
    public abstract Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation);

    /// <summary>The text of that key, if the files have it.</summary>
    public abstract string? Find(string id);

    /// <summary>Names the other keys that the files have. A name tells nothing to somebody who lacks the given key.</summary>
    public virtual string[] NamesBeside(NewKey key) => [];

    /// <summary>
    /// A node that traded its token during a rotation, and has joined after it, still has a key that was replaced. Whatever else the
    /// files have by then is the operator's.
    /// </summary>
    public virtual bool HaveMissed(Rotation done) =>
        Find(done.Id) is { } text && NamesBeside(new(done.Id, text)).Intersect(done.Replaced ?? []).Any();

    /// <summary>Makes the stage durable, and then puts it into force. It can be repeated, and finishes what a crash has cut.</summary>
    public abstract void Take(RotationStage stage, NewKey key);

    /// <summary>Uses the key that was just taken. Returns why that fails, or null. The stage counts as taken only after that.</summary>
    public virtual Task<string?> ConfirmAsync() => Task.FromResult<string?>(null);

    /// <summary>A file elsewhere may be read-only, or shared with other nodes.</summary>
    protected static bool IsWithin(string dataFolder, string file) =>
        file.StartsWith(Path.TrimEndingDirectorySeparator(dataFolder) + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    protected static void Write(string path, string text)
    {
        if (File.Exists(path) && File.ReadAllText(path) == text) return;
        DurableFolder.Ensure(CurrentPlatform.Files, Path.GetDirectoryName(path)!);
        StateFile.Replace(CurrentPlatform.Files, path, Encoding.UTF8.GetBytes(text), EnvironmentCrashPoints.FromEnvironment());
    }
}
