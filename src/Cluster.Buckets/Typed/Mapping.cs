using Cluster.Storage.Buckets;

namespace Cluster.Buckets;

/// <summary>How the versions of <see cref="BucketMapping"/> differ, and how a file tells its own.</summary>
internal sealed record Mapping(BucketMapping Version, bool IsNative)
{
    public const BucketMapping Newest = BucketMapping.Version3;

    /// <summary>In the file's byte, beside the version.</summary>
    public const byte NativeFlag = 0x80;

    /// <summary>Public fields, a member named Id and the attributes of MongoDB.Bson count, and a write must not lose a member.</summary>
    public bool FollowsModel => Version >= BucketMapping.Version2;

    /// <summary>All that would change a working call of an earlier release: generated numbers, defaults, markers and checks.</summary>
    public bool IsStrict => Version >= BucketMapping.Version3;

    /// <summary>The file is from release 0.2.0, but nothing says that the program is: 0.3.0 leaves no mark in such a file.</summary>
    public bool IsInDoubt { get; private init; }

    public static Mapping Of(Pager pager, BucketMapping? chosen, bool isNative)
    {
        using var pages = pager.OpenSnapshot();
        byte mark = Catalog.Read(pages).Mapping;
        var version = chosen ?? (mark == 0 ? Infer(pages) : (BucketMapping)(mark & ~NativeFlag));
        if (!Enum.IsDefined(version)) throw BucketException.Corrupt($"{pager.Path} has the mapping {version}, which this build lacks");
        bool isInDoubt = chosen is null && version == BucketMapping.Version1;
        return new Mapping(version, isNative || (mark & NativeFlag) != 0) { IsInDoubt = isInDoubt };

        BucketMapping Infer(PageSnapshot file) =>
            file.PageCount == 0 || isNative || Catalog.Read(file).Indexes.Any(index => index.Version != KeyVersion.First)
                ? BucketMapping.Version2
                : BucketMapping.Version1;
    }

    /// <summary>Whether an id member whose field is null, zero or empty is loaded from _id, as one without a field always is.</summary>
    public bool FillsUnsetId(bool isObjectId) => isObjectId ? Version == BucketMapping.Version2 : FollowsModel;
}
