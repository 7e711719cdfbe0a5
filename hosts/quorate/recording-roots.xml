<!-- Fields that a native build must keep, because a recording contains the state of the kernel (hosts/tcp/recording/StateWriter.cs). -->
<linker>
  <assembly fullname="Quorate.Core"><type fullname="*" preserve="fields" /></assembly>
  <assembly fullname="Quorate.Kernel"><type fullname="*" preserve="fields" /></assembly>
  <!-- The fields of tuples are public. -->
  <assembly fullname="System.Private.CoreLib">
    <type fullname="System.ValueTuple`2" preserve="fields" />
    <type fullname="System.ValueTuple`3" preserve="fields" />
    <type fullname="System.ValueTuple`4" preserve="fields" />
    <type fullname="System.ValueTuple`5" preserve="fields" />
  </assembly>
</linker>
