namespace Cluster.ObjectStores.Tests.Stores;

internal enum Conditions
{
    Held,
    Ignored,
    NotImplemented,
}

/// <summary>How an <see cref="S3Imitation"/> differs from plain Amazon S3. docs/testing-integrations.md has the sources.</summary>
internal sealed record S3Vendor
{
    public static readonly IReadOnlyDictionary<string, S3Vendor> All = new Dictionary<string, S3Vendor>
    {
        ["aws"] = new() { Conflicts = true },
        ["aws-kms"] = new() { Tag = static () => $"{Guid.NewGuid():N}", Kms = true },
        ["r2"] = new() { WriteInterval = TimeSpan.FromMilliseconds(20), Region = "us-east-1" },
        ["b2"] = new() { RefusesChecksums = true, OnPut = Conditions.NotImplemented, OnComplete = Conditions.NotImplemented },
        ["gcs"] = new()
        {
            OnPut = Conditions.Ignored, OnComplete = Conditions.Ignored, WriteInterval = TimeSpan.FromMilliseconds(20), DeleteMissing = 404,
        },
        ["minio"] = new() { MatchesMissing = true, OnComplete = Conditions.Ignored },
        ["ceph"] = new() { BareTags = true, OnComplete = Conditions.Ignored },
        ["no-conditions-on-parts"] = new() { OnComplete = Conditions.NotImplemented },
        ["hex-tags"] = new() { Tag = static () => $"{Guid.NewGuid():N}" },
        ["ignores-digests"] = new() { ChecksDigests = false },
        ["checks-nothing"] = new() { Tag = static () => $"v{Guid.NewGuid():N}", ChecksDigests = false },
    };

    public Conditions OnPut { get; init; }

    public Conditions OnComplete { get; init; }

    /// <summary>Null: the content's MD5.</summary>
    public Func<string>? Tag { get; init; }

    public bool Kms { get; init; }

    /// <summary>If-Match is ignored when there is no object.</summary>
    public bool MatchesMissing { get; init; }

    public bool BareTags { get; init; }

    public bool ChecksDigests { get; init; } = true;

    public bool RefusesChecksums { get; init; }

    /// <summary>The first conditional write to each name gets 409.</summary>
    public bool Conflicts { get; init; }

    /// <summary>A write that follows another to its name sooner gets 429.</summary>
    public TimeSpan WriteInterval { get; init; }

    public int DeleteMissing { get; init; } = 204;

    /// <summary>Null: any.</summary>
    public string? Region { get; init; }

    /// <summary>Each response has the header that names <see cref="Region"/>.</summary>
    public bool NamesRegion { get; init; }
}
